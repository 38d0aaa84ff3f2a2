// Scroll the navigation to the current page.
addEventListener("DOMContentLoaded", () => {
  const entry = document.querySelector(".current-page");
  const below = entry ? entry.getBoundingClientRect().top - innerHeight / 2 : 0;
  if (below > 0) entry.closest(".sidebar-scroll").scrollBy({ top: below, behavior: "instant" });
});
