// Call the functions of the app `studio`, as in docs/guides/calls.md.
const api = `${process.env.JOBD_URL}/api/v1`;
const auth = { Authorization: `Bearer ${process.env.JOBD_TOKEN}` };

async function call<T>(path: string, type: string, body: BodyInit): Promise<T> {
  const headers = { ...auth, "Content-Type": type };
  let response = await fetch(`${api}/apps/studio/call/${path}`, { method: "POST", headers, body });
  while (response.status === 202) {
    const { id } = await response.json();
    response = await fetch(`${api}/jobs/${id}/outcome?wait=30s`, { headers: auth });
  }
  const outcome = await response.json();
  if (!response.ok || outcome.error) throw new Error(outcome.detail ?? outcome.error);
  if (outcome.warning) console.warn(outcome.warning);
  return outcome.result;
}

const texts = Array(100).fill("a text");
const vectors = await call<number[][]>("embed", "application/json", JSON.stringify({ args: [texts] }));

// To send a file, add its parameter to the path, and put the rest of the call into the query.
const photo = new Blob([new Uint8Array(5_000_000)], { type: "image/png" });
const query = new URLSearchParams({ call: JSON.stringify({ kwargs: { size: 3_000_000 } }) });
const small = await call<string>(`thumbnail/photo?${query}`, photo.type, photo);

console.log(vectors.length, Buffer.from(small, "base64").length);
