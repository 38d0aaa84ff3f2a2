"""Whether alerts are silent, fire and end when they should, in a real Prometheus.

usage: alerts.py PROGRAMS     (the folder of the programs)

promtool checks the rules of services/prometheus. Then Prometheus reads them beside servers on
this machine, with each `for:` set to a second and each rate to four. Each alert is silent while all
is well, fires once what it is for has happened, and ends when that is mended. Each query of the
dashboard has a value.
"""

import errno
import json
import re
import signal
import sys
import urllib.parse
from pathlib import Path

from ground import Cluster, Ground, Program, certificate, fail_if_late, fill, open_ground
from ground import own_mounts, say, wait_for

SERVICES = Path(__file__).resolve().parents[3] / "services" / "prometheus"
# Operations on a disk: a server has started by then.
BREAKS_AFTER = 30
# Alerts that were seen to fire: all have to in the end.
FIRED: set[str] = set()


class Prometheus:
    """One that asks so many servers each second, by their jobs."""

    def __init__(self, ground: Ground, jobs: dict[str, list[Program]]) -> None:
        rules = (SERVICES / "alerts.yml").read_text()
        rules = rules.replace("[5m]", "[4s]").replace("offset 5m", "offset 4s")
        (ground.folder / "alerts.yml").write_text(re.sub(r"for: \w+", "for: 1s", rules))
        config = {
            "global": {"scrape_interval": "1s", "evaluation_interval": "1s"},
            "rule_files": ["alerts.yml"],
            "scrape_configs": [
                {
                    "job_name": job,
                    "static_configs": [
                        {"targets": [one.admin.removeprefix("http://") for one in servers]}
                    ],
                }
                for job, servers in jobs.items()
            ],
        }
        (ground.folder / "prometheus.yml").write_text(json.dumps(config))
        address = f"127.0.0.1:{ground.hold_port()}"
        self.program = Program(
            ground,
            "prometheus",
            [
                "prometheus",
                "--config.file=prometheus.yml",
                "--storage.tsdb.path=prometheus.data",
                f"--web.listen-address={address}",
            ],
            http=f"http://{address}",
        )
        ground.running.append(self.program)
        self.program.start()
        wait_for("Prometheus is ready", lambda: self.program.page("/-/ready")[0] == 200)

    def ask(self, path: str, **words: str) -> dict:
        status, text = self.program.page(f"/api/v1/{path}?{urllib.parse.urlencode(words)}")
        assert status == 200, f"{path} {words}: {status} {text}"
        return json.loads(text)["data"]

    def states(self) -> dict[str, str]:
        """Of each alert: inactive, pending, firing; unknown before it was looked at."""
        return {
            rule["name"]: rule["state"] if rule["health"] == "ok" else rule["health"]
            for group in self.ask("rules")["groups"]
            for rule in group["rules"]
        }

    def values(self, query: str) -> list:
        return self.ask("query", query=query)["result"]

    def await_value(self, query: str) -> None:
        wait_for(f"a value of {query}", lambda: self.values(query))


def rules_check(ground: Ground) -> None:
    """As they are shipped, by Prometheus's own tool."""
    ground.do("promtool", "check", "rules", "--lint-fatal", str(SERVICES / "alerts.yml"))
    first_burst_check(ground)


def first_burst_check(ground: Ground) -> None:
    """A code's first calls count, but not the old calls of a server that Prometheus has just found."""

    def series(instance: str, up: str, good: str, bad: str) -> list[dict[str, str]]:
        labels = f'job="kvd",instance="{instance}"'
        return [
            {"series": f"up{{{labels}}}", "values": up},
            {"series": f'rpcrt_server_calls_total{{{labels},code="OK"}}', "values": good},
            {"series": f'rpcrt_server_calls_total{{{labels},code="INTERNAL"}}', "values": bad},
        ]

    def alerting(minute: int, *instances: str) -> dict[str, object]:
        return {
            "expr": 'count by (instance) (ALERTS{alertname="CallsFailing",alertstate="firing"})',
            "eval_time": f"{minute}m",
            "exp_samples": [{"labels": f'{{instance="{one}"}}', "value": 1} for one in instances],
        }

    test = {
        "interval": "1m",
        "input_series": series("burst", "1x20", "0+10x20", "_x10 500x10")
        + series("found", "_x10 1x10", "_x10 900+10x10", "_x10 500x10"),
        "promql_expr_test": [alerting(9), alerting(13, "burst"), alerting(17)],
    }
    file = ground.folder / "first_burst.yml"
    file.write_text(json.dumps({"rule_files": [str(SERVICES / "alerts.yml")], "tests": [test]}))
    ground.do("promtool", "test", "rules", str(file))


def firing(prometheus: Prometheus) -> set[str]:
    return {name for name, state in prometheus.states().items() if state == "firing"}


def await_fire(prometheus: Prometheus, alerts: set[str]) -> None:
    missing = set(alerts)

    def look() -> bool:
        missing.difference_update(firing(prometheus))
        return not missing

    try:
        wait_for("alerts fire", look)
    except AssertionError as error:
        raise AssertionError(f"{error}: {missing}") from None
    FIRED.update(alerts)
    say(f"fired: {', '.join(sorted(alerts))}")


def await_silence(prometheus: Prometheus) -> None:
    def look() -> bool:
        return set(prometheus.states().values()) == {"inactive"}

    try:
        wait_for("alerts end", look)
    except AssertionError as error:
        raise AssertionError(f"{error}: {prometheus.states()}") from None


def dashboard_queries() -> list[str]:
    board = json.loads((SERVICES / "dashboard.json").read_text())
    return [
        target["expr"].replace("$job", ".+").replace("$__rate_interval", "5s")
        for panel in board["panels"]
        for target in panel.get("targets", [])
    ]


def run(ground: Ground) -> None:
    folder = ground.folder
    small = ground.disk("small", "200M")
    certificate(folder / "server", life_s=90 * 86400)
    cluster = Cluster(ground)
    replica = ground.kvd("replica", "--role", "replica", "--of", f"ipc://{folder}/primary")
    primary = ground.kvd(
        "primary", "--role", "primary", "--ack", "semi-sync", "--replica", f"ipc://{folder}/replica"
    )
    tls = ["--tls-cert", "server.pem", "--tls-key", "server.key"]
    secure = ground.kvd("secure", "--admin-listen", "https://127.0.0.1:0", *tls)
    narrow = ground.kvd("narrow", "--data", "small/data")
    little = ground.kvd("little", "--engine", "memory", "--map-size", "4M")
    failing = {
        "LD_PRELOAD": str(ground.programs.parent / "tests" / "preload" / "disk.so"),
        "DISK_FOLDER": str(folder / "broken.data"),
        "DISK_JOURNAL": str(folder / "broken.journal"),
        "DISK_FAIL": f"{BREAKS_AFTER} {errno.EIO}",
    }
    broken = ground.kvd("broken", environment=failing)
    lost = ground.kvd("lost")
    (folder / "level").write_text("info")
    wrong = ground.kvd("wrong", "--log-level-file", "level")
    replica.max_age_ms = 60_000
    cache = ground.kvd("cache", "--cache-of", f"ipc://{folder}/primary")
    assert primary.put()
    assert ground.kvctl("cache", "get", "--max-age", "5s", "a").returncode == 0
    prometheus = Prometheus(
        ground,
        {
            "kvd": list(cluster.members.values()),
            "kvd-pair": [primary, replica],
            "kvd-alone": [secure, narrow, little, broken, lost, wrong, cache],
        },
    )

    await_silence(prometheus)
    for query in dashboard_queries():
        prometheus.await_value(query)
    await_silence(prometheus)
    say("all is silent")

    with ground.still_disks(cluster.members[cluster.followers()[0]], replica):
        assert cluster.members[cluster.leader()].put()
        assert not primary.put()
        await_fire(prometheus, {"MemberStill", "StoreStill", "ReplicaStill"})

        def time_out() -> bool:
            ground.kvctl("primary", "--timeout", "200ms", "put", "a", "b")
            return "CallsFailing" in firing(prometheus)

        wait_for("timeouts raise the error rate", time_out)
        await_fire(prometheus, {"CallsFailing"})
        flood = ground.flood("primary", rate=50)
        await_fire(prometheus, {"StoreOverloaded"})
        flood.end(signal.SIGKILL)
    await_silence(prometheus)

    follower = cluster.followers()[0]
    cluster.copy(follower, "old")
    cluster.copy(follower, "twin")
    with cluster.twin("twin"):
        await_fire(prometheus, {"MemberCloned"})
    assert cluster.members[cluster.leader()].put("later")
    wait_for(
        "the follower has it, too", lambda: ground.kvctl(follower, "get", "later").returncode == 0
    )
    cluster.restore(follower, "old")
    await_fire(prometheus, {"MemberForgot"})

    leader = cluster.leader()  # with it the memory of that goes
    cluster.members[leader].end(signal.SIGKILL)
    replica.end(signal.SIGKILL)
    filler = fill(small)
    narrow.grow()
    little.grow()
    broken.grow()
    (folder / "lost.data").rename(folder / "moved.data")
    (folder / "level").write_text("loud")
    wrong.reload_in_vain()
    certificate(folder / "server", life_s=86400, left_s=8)
    secure.send(signal.SIGHUP)
    await_fire(prometheus, {"ServerDown", "MemberAway", "CertificateEnds"})
    await_fire(prometheus, {"ReplicaAway", "PrimaryAway"})
    await_fire(prometheus, {"DiskNearlyFull", "StoreFull", "StoreNearlyFull", "StoreStopped"})
    await_fire(prometheus, {"CertificateEnded", "StoreGone", "ReloadFailed"})
    cluster_away = 'ALERTS{alertname="ServiceAway",alertstate="firing",job="kvd"}'
    assert not prometheus.values(cluster_away), "two of three members are enough"
    second = cluster.leader()
    cluster.members[second].end(signal.SIGKILL)
    await_fire(prometheus, {"ServerNotReady", "ServiceAway"})
    prometheus.await_value(cluster_away)

    filler.unlink()
    (folder / "moved.data").rename(folder / "lost.data")
    (folder / "level").write_text("info")
    wrong.send(signal.SIGHUP)
    certificate(folder / "server", life_s=90 * 86400)
    secure.send(signal.SIGHUP)
    for program in (replica, cluster.members[leader], cluster.members[second]):
        program.start()
    little.again()
    broken.environment = {}
    broken.again()
    assert narrow.put(), "there is room again"
    await_silence(prometheus)
    assert FIRED == set(prometheus.states()), f"never fired: {set(prometheus.states()) - FIRED}"
    say("all have ended")


def main() -> None:
    own_mounts()
    with open_ground("alerts", Path(sys.argv[1])) as ground:
        rules_check(ground)
        run(ground)
    fail_if_late()


main()
