# SPDX-License-Identifier: Apache-2.0
"""Finds the steps in which a replay differs from a recording."""
from collections.abc import Iterable, Iterator
from dataclasses import dataclass

from recording import Answer, Case, Script, Step

# A plan may visit twice the rows and these, before it counts as worse. An index saves about 300.
SPARE_ROWS = 50
# The same for bytes, which are read in pages of 8 KiB and partly ahead of their use.
SPARE_BYTES = 256 << 10


@dataclass
class Difference:
    case: str
    number: int  # of the step in its case
    steps: list[Step]  # with the recorded answers
    answer: Answer

    @property
    def recorded(self) -> Answer:
        return self.steps[self.number].answer

    @property
    def is_only_slower(self) -> bool:
        return is_same(self.recorded, self.answer)

    def __str__(self) -> str:
        return "\n".join([
            self.case + (" reads more" if self.is_only_slower else ""),
            *(f"    {step}".replace("\n", "\n    ") for step in self.steps[:self.number + 1]),
            f"  recorded: {self.recorded}", f"  now:      {self.answer}"])


def is_same(recorded: Answer, answer: Answer) -> bool:
    return (recorded.value, bool(recorded.error)) == (answer.value, bool(answer.error))


def matches(recorded: Answer, answer: Answer) -> bool:
    reads_more = (recorded.bytes_read is not None
                  and (answer.bytes_read or 0) > 2 * recorded.bytes_read + SPARE_BYTES)
    visits_more = answer.visited > 2 * recorded.visited + SPARE_ROWS
    return is_same(recorded, answer) and not reads_more and not visits_more


def cases_of(scripts: Iterable[Script]) -> dict[str, Case]:
    cases = {case.name: case for script in scripts for case in script.cases}
    assert len(cases) == sum(len(script.cases) for script in scripts), "a name is used twice"
    return cases


def differences(recorded: list[Script], replayed: list[Script]) -> Iterator[Difference]:
    replayed_cases = cases_of(replayed)
    for name, case in cases_of(recorded).items():
        pairs = zip(case.steps, replayed_cases[name].steps, strict=True)
        for number, (step, new) in enumerate(pairs):
            if not matches(step.answer, new.answer):
                yield Difference(name, number, case.steps, new.answer)
