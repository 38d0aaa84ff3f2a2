"""Print the progress, each wrong run, and the table of runs."""
import sys
import time
from collections import Counter

from judge import ACCEPTED, VERDICTS, Result
from symbols import Symbols


class Report:
    def __init__(self, symbols: Symbols, scenarios: list[str]) -> None:
        self.symbols = symbols
        self.counts: dict[str, Counter[str]] = {name: Counter() for name in scenarios}
        self.problems = 0
        self.clear = '\r\033[K' if sys.stdout.isatty() else ''
        self.began = self.shown = time.monotonic()

    def progress(self, text: str) -> None:
        """Rewrite the terminal's last line, or add a line to a log every ten seconds."""
        now = time.monotonic()
        if now - self.shown >= (0.1 if self.clear else 10):
            self.shown = now
            print(f'{self.clear}{text}, {self.problems} wrong, {now - self.began:.0f} s',
                  end='' if self.clear else '\n', flush=True)

    def problem(self, text: str) -> None:
        """Begin with FAIL, so that the runner repeats the problem in its summary."""
        self.problems += 1
        print(f'{self.clear}FAIL  {text}', flush=True)

    def add(self, scenario: str, program: str, fault: str, result: Result) -> None:
        self.counts[scenario].update(['runs', result.verdict])
        if result.verdict in ACCEPTED:
            return
        details = {'fault': self.symbols.describe(program, result.fault_trace) or 'none',
                   'crash': self.symbols.describe(program, result.crash_trace),
                   'again': f'make torture ONLY={scenario}' + (f' FAULT={fault}' if fault else '')}
        self.problem('\n'.join([f'{result.verdict.upper()} {scenario}: {result.seen.strip():.1000}',
                                *(f'  {label}: {text}' for label, text in details.items() if text)]))

    def table(self) -> None:
        rows = {**self.counts, 'all': sum(self.counts.values(), Counter[str]())}
        columns = [column for column in ('runs', *VERDICTS) if rows['all'][column]]
        print(f'{self.clear}{"scenario":<26}' + ''.join(f'{column:>10}' for column in columns))
        for name, counts in rows.items():
            if counts:
                print(f'{name:<26}' + ''.join(f'{counts[column] or "-":>10}' for column in columns))
