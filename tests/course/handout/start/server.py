"""A server to start from, which answers only health checks: python3 server.py PORT

Copy this folder, name your service below, and add a function for each of its methods.
"""

import sys
from email.message import Message

from web import Json, Refusal, serve


def check(request: Json, headers: Message) -> Json:
    """Each call has a thread of its own, so guard shared data with a lock."""
    print("Check", request, "by", headers.get("authorization"), flush=True)
    if request.get("service", ""):  # JSON leaves out zeros and empty strings.
        raise Refusal("not_found", "there is no such service")
    return {"status": "SERVING"}


serve(int(sys.argv[1]), "grpc.health.v1.Health", {"Check": check})
