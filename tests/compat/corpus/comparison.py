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
    release: str
    case: str
    number: int  # of the step in its case
    steps: list[Step]  # with the recorded answers
    answer: Answer
    # With the defaults, the next release has changed the step's answer or its plan already.
    is_inherited: bool = False
    setting: str = ""  # the value of `compatibility` in the replay

    @property
    def recorded(self) -> Answer:
        return self.steps[self.number].answer

    @property
    def is_only_slower(self) -> bool:
        return is_same(self.recorded, self.answer)

    def __str__(self) -> str:
        return "\n".join([
            self.case + (" reads more" if self.is_only_slower else "")
            + (f", with compatibility={self.setting}" if self.setting else ""),
            *(f"    {step}".replace("\n", "\n    ") for step in self.steps[:self.number + 1]),
            f"  {self.release}: {self.recorded}", f"  now:   {self.answer}"])


def is_same(recorded: Answer, answer: Answer) -> bool:
    return (recorded.value, bool(recorded.error)) == (answer.value, bool(answer.error))


def matches(recorded: Answer, answer: Answer) -> bool:
    reads_more = (recorded.bytes_read is not None
                  and (answer.bytes_read or 0) > 2 * recorded.bytes_read + SPARE_BYTES)
    visits_more = answer.visited > 2 * recorded.visited + SPARE_ROWS
    return is_same(recorded, answer) and not reads_more and not visits_more


def has_same_steps(one: Case, other: Case) -> bool:
    return ([(step.text, list(step.parameters)) for step in one.steps]
            == [(step.text, list(step.parameters)) for step in other.steps])


def cases_of(scripts: Iterable[Script]) -> dict[str, Case]:
    cases = {case.name: case for script in scripts for case in script.cases}
    assert len(cases) == sum(len(script.cases) for script in scripts), "a name is used twice"
    return cases


def compare(release: str, recorded: Case, replayed: Case) -> Iterator[Difference]:
    for number, (step, new) in enumerate(zip(recorded.steps, replayed.steps, strict=True)):
        if not matches(step.answer, new.answer):
            yield Difference(release, recorded.name, number, recorded.steps, new.answer)


def first_new_error(earlier: Case, later: Case) -> int | None:
    """The step at which two recordings part, if they do so by an error of the later release."""
    for number, (old, new) in enumerate(zip(earlier.steps, later.steps)):
        if not is_same(old.answer, new.answer):
            return number if new.answer.error and not old.answer.error else None
    return None


def compare_with_both(releases: tuple[str, str], earlier: Case, later: Case,
                      replayed: Case) -> Iterator[Difference]:
    """Compares a replay with the later release, except where that refused or lost something."""
    refused = first_new_error(earlier, later)
    if refused is not None and not is_same(later.steps[refused].answer,
                                           replayed.steps[refused].answer):
        yield from compare(releases[0], earlier, replayed)
        return
    yield from compare(releases[1], later, replayed)
    for difference in compare(releases[0], earlier, replayed):
        if difference.number == refused or difference.is_only_slower:
            later_answer = later.steps[difference.number].answer
            difference.is_inherited = matches(later_answer, difference.answer)
            yield difference


def differences(release: str, recorded: list[Script], replayed: list[Script],
                earlier: tuple[str, list[Script]] | None = None) -> Iterator[Difference]:
    """`earlier` is a release whose accepted statements and indexes must also be kept."""
    earlier_release, earlier_scripts = earlier or ("", [])
    earlier_cases, replayed_cases = cases_of(earlier_scripts), cases_of(replayed)
    for name, case in cases_of(recorded).items():
        old = earlier_cases.get(name)
        if old and has_same_steps(old, case):
            yield from compare_with_both((earlier_release, release), old, case,
                                         replayed_cases[name])
        else:
            yield from compare(release, case, replayed_cases[name])


def mark_inherited(found: Iterable[Difference], later: list[Script]) -> None:
    """Marks the differences in which the next release differs too. Its own recording then decides
    what the answer must be."""
    later_cases = cases_of(later)
    for difference in found:
        case = later_cases.get(difference.case)
        if case and has_same_steps(case, Case(difference.case, difference.steps)):
            difference.is_inherited = not matches(difference.recorded,
                                                  case.steps[difference.number].answer)
