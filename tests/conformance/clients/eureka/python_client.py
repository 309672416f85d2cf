"""Runs py-eureka-client. Each line of input is "list APP", and gets one line of JSON as its answer."""

import asyncio
import json
import sys

from py_eureka_client.eureka_client import EurekaClient


async def main(*urls):
    client = EurekaClient(
        eureka_server=",".join(urls),
        app_name="python",
        instance_id="python:1",
        instance_host="host.test",
        instance_ip="127.0.0.9",
        instance_port=8080,
        data_center_name="MyOwn",
        renewal_interval_in_secs=1,
        metadata={"team": "a&b"},
    )
    await client.start()
    for line in sys.stdin:
        found = client.applications.get_application(line.split()[1]).up_instances
        print(json.dumps(sorted(f"{one.ipAddr}:{one.port.port}" for one in found)), flush=True)


asyncio.run(main(*sys.argv[1:]))
