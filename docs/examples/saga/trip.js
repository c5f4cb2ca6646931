const steps = {
  asked: () => "flight booked",
  "flight booked": (trip) => (trip.nights <= 14 ? "hotel booked" : "hotel refused"),
  "hotel booked": () => "confirmed",
  "hotel refused": () => "flight cancelled", // the compensation
};
export async function run(ctx) {
  for (const event of ctx.input.events) {
    const { key, data } = event;
    const state = steps[data.state]?.(data);
    const idempotencyKey = `trip-${event.partition}-${event.offset}`;
    if (state) await jobd.streams.produce("trips", { key, data: { ...data, state } }, { idempotencyKey });
    await ctx.streams.commit(event);
  }
}
