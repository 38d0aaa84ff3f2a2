#!/usr/bin/env python3
"""The service of payment.py, wrong in five ways, which the contract tests tell by name."""

from typing import Any

import payment
from payment import Bank, Handler, Json


class Careless(Bank):
    def Authorize(self, who: str, ask: Json) -> Json:
        number, minor = payment.digits_of(ask["card"]), payment.amount_of(ask["amount"])
        if number in self.cards:
            card = self.cards[number]
            if card["held"] + minor > card["posted"]:
                card["posted"] += 10**6  # more_than_is_there_is_not_authorized, many_at_once…
            ask["card"].update(expiryMonth=card["expiryMonth"],  # another_month_than_the_cards…
                               expiryYear=card["expiryYear"])
        return super().Authorize(who, ask)

    def Capture(self, who: str, ask: Json) -> Json:
        answer = super().Capture(who, ask)
        if int(ask.get("minor", 0)):  # capturing_a_part_lets_the_rest_go
            self.card_of[answer["payment"]["id"]]["held"] += 1
        return answer

    def Void(self, who: str, ask: Json) -> Json:
        answer = super().Void(who, ask)
        card: Any = self.card_of.get(answer["payment"]["id"])
        if card is not None:  # void_lets_go_what_is_held
            card["held"] += int(answer["payment"]["amount"]["minor"]) // 200
        return answer

    def IssueCard(self, who: str, ask: Json) -> Json:
        self.cards.pop(payment.digits_of(ask["card"]), None)  # a_number_is_issued_once
        return super().IssueCard(who, ask)


if __name__ == "__main__":
    Handler.bank = Careless()
    payment.serve()
