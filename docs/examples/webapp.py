"""A web app that hands slow work to JobD. It listens on $PORT, or on 8000."""

import os

from aiohttp import web

import jobd
from actors.errors import NotFound
from jobd.client import AsyncClient

CLIENT = web.AppKey("client", AsyncClient)
routes = web.RouteTableDef()


@jobd.job(name="word-report", retry={"max_attempts": 3}, timeout="10m")
def write_report(text: str) -> dict[str, int]:
    return {"words": len(text.split())}


@routes.post("/reports")
async def start_report(request):
    job = await request.app[CLIENT].submit(write_report.spec(await request.text()))
    return web.Response(status=202, text=job.id)


@routes.get("/reports/{id:[0-9a-z]{26}}")
async def get_report(request):
    client = request.app[CLIENT]
    try:
        job = await client.get_job(request.match_info["id"])
    except NotFound:
        raise web.HTTPNotFound from None
    if job.name != "word-report":  # visitors must not read your other jobs
        raise web.HTTPNotFound
    report = await client.output(job) if job.state == "succeeded" else None
    return web.json_response({"state": job.state, "report": report})


async def connect(app):
    async with AsyncClient() as client:
        app[CLIENT] = client
        yield


if __name__ == "__main__":
    app = web.Application()
    app.add_routes(routes)
    app.cleanup_ctx.append(connect)
    web.run_app(app, host="127.0.0.1", port=int(os.environ.get("PORT", 8000)))
