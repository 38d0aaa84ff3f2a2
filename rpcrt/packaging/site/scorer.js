// Rank search results: titles and names first, then the guide, the C API, other pages and sources.
var Scorer = {
  objNameMatch: 100,
  objPartialMatch: 10,
  objPrio: {},
  objPrioDefault: 0,
  title: 15,
  partialTitle: 7,
  term: 5,
  partialTerm: 2,
  score: ([page, title, anchor, kind, score]) => {
    const query = new URLSearchParams(location.search).get("q").trim().toLowerCase();
    if (!anchor && page.startsWith("rpcrt/") && title.toLowerCase().includes(query)) return 110;
    // Members have common words as names. Only the options are worth a high rank.
    if (kind && title.includes(".")) {
      if (!/_(options|tls)\./.test(title)) return 6;
      score = Scorer.objPartialMatch + 1;
    }
    // A heading needs only one of several words to score. A name has them all.
    if (kind && query.includes(" ")) score += 10;
    if (page.startsWith("rpcrt/")) return score + 4;
    if (page.startsWith("man/rpcrt_")) return score + 2;
    return page.includes(".") ? score - 1 : score;
  },
};
