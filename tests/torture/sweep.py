"""Record each scenario's sites in a run without a fault, and then run it once for each fault."""
from concurrent.futures import Executor, as_completed

from faults import Fault, Site
from judge import judge
from plan import Choice, Row, choose
from report import Report
from run import Ground, Scenario

RECORDINGS = 8  # how often to look for a named site, since timing changes a program's path


class Sweep:
    def __init__(self, ground: Ground, scenarios: dict[str, Scenario], rows: list[Row], choice: Choice) -> None:
        self.ground, self.scenarios, self.choice = ground, scenarios, choice
        self.rows = {name: [row for row in rows if row.scenario == name] for name in scenarios}
        self.report = Report(ground.symbols, list(scenarios))

    def record(self, name: str) -> list[tuple[Site, list[str]]]:
        """Return the scenario's sites with their functions. Report the rows that name none."""
        scenario, symbols = self.scenarios[name], self.ground.symbols
        found: dict[int, tuple[Site, list[str]]] = {}
        for _ in range(RECORDINGS):
            result = judge(self.ground, scenario, None)
            if result.verdict != 'right':
                self.report.add(name, scenario.program, '', result)
                return []
            found |= {site.hash: (site, symbols.functions(scenario.program, site.trace)) for site in result.sites}
            missing = [row for row in self.rows[name] if not any(row.names(*pair) for pair in found.values())]
            repeatable = self.choice.fault.count(',') < 3 or any(
                any(choose(*pair, [], self.choice)) for pair in found.values())
            if repeatable and all(row.optional for row in missing):
                break
        for row in missing:
            if not (row.optional and all(symbols.exists(scenario.program, f) for f in row.stack.split('<'))):
                self.report.problem(f'{row.origin}: {name} has no {row.kind} call at {row.stack}; '
                                    'name the function that does its job now')
        return sorted(found.values())

    def plan(self, pool: Executor) -> list[tuple[str, Fault, str]]:
        """List the runs. A site that several scenarios of a program share fails in the first."""
        runs, seen = [], set()
        for name, sites in zip(self.scenarios, pool.map(self.record, self.scenarios)):
            self.report.progress(f'found the sites of {name}')
            for site, functions in sites:
                for fault, fault_name, named in choose(site, functions, self.rows[name], self.choice):
                    if named or (self.scenarios[name].program, fault) not in seen:
                        seen.add((self.scenarios[name].program, fault))
                        runs.append((name, fault, fault_name))
        # Mix the scenarios, so that those that compute fill the pauses of those that wait.
        return sorted(runs, key=lambda run: run[1].site % 1009)

    def run(self, pool: Executor) -> None:
        futures = {pool.submit(judge, self.ground, self.scenarios[name], fault): (name, fault_name)
                   for name, fault, fault_name in self.plan(pool)}
        for n, future in enumerate(as_completed(futures), 1):
            name, fault_name = futures[future]
            self.report.add(name, self.scenarios[name].program, fault_name, future.result())
            self.report.progress(f'{n} of {len(futures)} runs')
        if futures:
            self.report.table()
        elif not self.report.problems:
            self.report.problem('torture: no call matches AT= and FAULT=')
