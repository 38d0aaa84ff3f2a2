// The catalogue screen, which lists pets by species, price and search text; and the screen of one pet.
import { userIsStaff } from "./account.js";
import { call, CallError, currencyOf, failureText } from "./api.js";
import { cartHas, cartOffered, cartToggle } from "./cart.js";
import { amount, amountFault, complain, copy, element, icon, isolated, minorOf, one, say, sign, write } from "./page.js";
import { drawnElement, petElement, several, SPECIES_DRAWN } from "./pets.js";
import { recentFollow, recentOrderOf } from "./recent.js";
import { address, leaving } from "./routes.js";
import { answer } from "./waiting.js";

/** @typedef {import("./api.js").Pet} Pet */

const PAGE_SIZE = 30;
/** The shop's limit on the page size. */
const PAGE_MAX = 100;
/** The calls that a search, and a click for more, may spend on sold pets. Each call examines up to 1,000. */
const SOLD_CALLS = { search: 3, more: 30 };
/** The highest price that a shop accepts, in minor units. */
const PRICE_MAX = 10 ** 12;
/** The pause in typing after which a search starts. */
const REST_MS = 200;
/** How long the first results may take before grey placeholders appear. */
const SOON_MS = 300;

const STATES = {
  AVAILABLE: "",
  RESERVED: "Reserved",
  SOLD: "Sold",
};

/**
 * Make a button add a pet to the cart, or remove it.
 * @param {HTMLButtonElement} button
 * @param {Pet} pet
 * @param {(taken: boolean) => void} draw
 */
function takes(button, pet, draw) {
  const show = () => draw(cartHas(pet.id));
  if (pet.status === "AVAILABLE") cartOffered(pet);
  button.dataset.cart = pet.id;
  button.addEventListener("cart", show);
  button.addEventListener("click", async () => {
    button.ariaBusy = "true";
    try {
      await cartToggle(pet).catch((error) => {
        if (error.code !== "unauthenticated") throw error;
        return cartToggle(pet); // as a visitor
      });
    } catch (error) {
      const reason = error instanceof CallError ? error.reason : "";
      say(reason === "CART_FULL" ? "Your cart is full: it holds up to 16 pets."
        : reason === "PET_NOT_AVAILABLE" ? `Sorry, ${isolated(pet.name)} has been reserved or sold.`
          : reason === "PET_UNKNOWN" ? `Sorry, ${isolated(pet.name)} is no longer available.` : failureText(error));
    }
    button.ariaBusy = null;
  });
  show();
}

/**
 * Show in `at` why a pet is unavailable, with a special text if the customer's own order has it. Returns
 * `at`.
 * @param {HTMLElement} at
 * @param {Pet} pet
 * @param {string} text  for everyone else
 * @param {string} [end] punctuation after the special text
 */
function whose(at, pet, text, end = "") {
  const draw = () => {
    const order = recentOrderOf(pet.id);
    at.textContent = order ? `${order.state === "PAID" ? "Yours" : "Reserved for you"}${end}` : text;
  };
  recentFollow(at, draw);
  draw();
  return at;
}

/** @param {Pet} pet */
function card(pet) {
  const root = copy("card"), link = one(root, "a", HTMLAnchorElement);
  const gone = pet.status === "SOLD";
  one(root, ".pet", HTMLElement).append(gone ? drawnElement(pet.species, pet.id, "gone") : petElement(pet.species, pet.id));
  link.textContent = isolated(pet.name);
  link.href = address("pet", { id: pet.id });
  write(root, ".price", amount(pet.price));
  write(root, "p", pet.description ?? "");
  root.classList.toggle("gone", gone);
  if (pet.status === "AVAILABLE") {
    const button = element("button", { className: "take" });
    takes(button, pet, (taken) => {
      button.ariaLabel = taken ? `Remove ${pet.name} from cart` : `Add ${pet.name} to cart`;
      button.classList.toggle("taken", taken);
      button.replaceChildren(icon(taken ? "tick" : "plus"));
    });
    root.append(button);
  } else {
    root.append(whose(element("span", { className: "note" }), pet, STATES[pet.status]));
  }
  return root;
}

/** The shop's currency. Listed pets have it too, which saves a call. */
let currency = "EUR", isCurrencyKnown = false;

/** Validate the price filter, and return [min, max] in minor units. @param {HTMLFormElement} form */
function prices(form) {
  const inputs = ["min", "max"].map((name) => one(form, `[name=${name}]`, HTMLInputElement));
  const texts = inputs.map(({ value }) => value);
  const faults = texts.map((value) => (value.trim() ? amountFault(value, currency) : ""));
  complain(one(form, "#price-error", HTMLElement), faults.find(Boolean) ?? "");
  inputs.forEach((input, i) => input.setAttribute("aria-invalid", String(Boolean(faults[i]))));
  const [min = 0, max = PRICE_MAX] = texts.map((value, i) => (value.trim() && !faults[i] ? Math.min(minorOf(value, currency), PRICE_MAX) : undefined));
  return min > max ? [max, min] : [min, max];
}

/** @param {HTMLFormElement} form @param {URLSearchParams} query */
function fill(form, query) {
  const kinds = one(form, ".kinds", HTMLElement), finer = one(form, ".finer", HTMLElement);
  const asked = query.get("species") ?? "";
  for (const species of new Set([...SPECIES_DRAWN, ...(asked ? [asked] : [])])) {
    const input = element("input", { type: "radio", name: "species", value: species, checked: species === asked });
    kinds.append(element("label", {}, input, element("span", {}, several(species) || species)));
  }
  for (const name of ["text", "min", "max", "sort"]) {
    const field = form.elements.namedItem(name), value = query.get(name);
    if (value && (field instanceof HTMLInputElement || field instanceof HTMLSelectElement)) field.value = value;
  }
  one(form, "[name=free]", HTMLInputElement).checked = query.has("free");
  finer.ariaExpanded = String(["min", "max", "sort", "free"].some((name) => query.has(name)));
  finer.addEventListener("click", () => {
    finer.ariaExpanded = String(finer.ariaExpanded !== "true");
  });
}

/** Return the form's filters as a ListPets request and as an address. @param {HTMLFormElement} form */
function asked(form) {
  const data = new FormData(form), text = (/** @type {string} */ name) => String(data.get(name) ?? "").trim();
  const query = new URLSearchParams([...data].flatMap(([name, value]) => (value && value !== "NAME" ? [[name, String(value)]] : [])));
  const [priceMin, priceMax] = prices(form).map(String);
  const request = { text: text("text"), species: text("species"), sort: text("sort"), priceMin, priceMax };
  return { request, free: data.has("free"), search: query.size ? `?${query}` : location.pathname };
}

/** Return a word, and each variant of it with one letter removed. @param {string} word */
const around = (word) => [word, ...Array.from(word, (_, i) => word.slice(0, i) + word.slice(i + 1))];

/** Return the species that a search such as "cats" or "hamstr" may mean, if any. @param {string} text */
const meant = (text) => SPECIES_DRAWN.find((species) => text.toLowerCase().split(/\s+/)
  .some((word) => word.length > 2 && around(word).some((part) => around(species).includes(part))));

/** Return the address that lists all pets of a species. @param {string} species */
const kindAddress = (species) => `?${new URLSearchParams({ species })}`;

/**
 * Offer the species that a search without a result may have meant.
 * @param {HTMLElement} at
 * @param {string} text
 * @param {() => boolean} gone  returns true once the search is outdated
 */
async function suggest(at, text, gone) {
  const species = meant(text);
  at.replaceChildren();
  if (!species) return;
  const { pets = [], nextPageToken } = await call("ListPets", { species, withUnavailable: true, pageSize: PAGE_MAX });
  if (gone() || !pets.length) return;
  at.append("Did you mean: ", element("a", { href: kindAddress(species) }, `${several(species)} (${pets.length}${nextPageToken ? "+" : ""})`));
}

/** The cursor at the start of a list. Available pets are listed first, then reserved and sold ones (`taken`). */
const START = { pageToken: "", taken: false, end: false };

/**
 * Fetch about `wanted` pets from the cursor `from`. Returns them with the next cursor.
 * @param {ReturnType<typeof asked>} what
 * @param {typeof START} from
 * @param {number} wanted
 * @param {number} soldCalls  the limit on calls for sold pets, whose number only ever grows
 * @param {() => boolean} over  returns true once the result is outdated
 */
async function follow({ request, free }, from, wanted, soldCalls, over) {
  const next = { ...from };
  next.end ||= request.priceMax === "0"; // no pet is free, and the shop would take 0 as no bound
  /** @type {Pet[]} */
  const pets = [];
  while (!next.end && (pets.length < wanted - PAGE_SIZE / 2 || !next.pageToken)) { // an empty page need not be the last
    if (over() || (next.taken && soldCalls-- === 0)) break;
    const pageSize = next.taken ? PAGE_MAX : Math.min(wanted - pets.length, PAGE_MAX);
    const reply = await call("ListPets", { ...request, withUnavailable: next.taken, pageSize, pageToken: next.pageToken });
    pets.push(...(reply.pets ?? []).filter((/** @type {Pet} */ pet) => (pet.status !== "AVAILABLE") === next.taken));
    next.pageToken = reply.nextPageToken ?? "";
    next.end = !next.pageToken && (free || next.taken);
    next.taken ||= !next.pageToken;
  }
  return { pets, next, text: request.text, sought: request.text || request.species };
}

/** @param {URLSearchParams} query */
export async function catalogueScreen(query) {
  const root = element("div", {}, document.importNode(one(document, "#catalogue", HTMLTemplateElement).content, true));
  const form = one(root, "form", HTMLFormElement), list = one(root, ".row", HTMLElement), place = one(root, ".place", HTMLElement);
  const more = one(root, ".more", HTMLElement), nothing = one(root, ".nothing", HTMLElement);
  const gone = leaving();
  let turn = 0, at = START;
  /** The ids of the listed pets. A pet that is sold during paging would otherwise appear twice. @type {Set<string>} */
  let shown = new Set();
  /** @type {ReturnType<typeof setTimeout> | undefined} */
  let resting;

  /** @param {boolean} anew @param {number} [wanted] */
  async function load(anew, wanted = PAGE_SIZE) {
    const mine = ++turn, over = () => gone() || mine !== turn;
    if (anew) {
      at = START;
      shown = new Set();
    }
    const soldCalls = anew && wanted === PAGE_SIZE ? SOLD_CALLS.search : SOLD_CALLS.more;
    const { pets, next, text, sought } = await answer(() => follow(asked(form), at, wanted, soldCalls, over), (box) => place.replaceChildren(box), over, "h2");
    const theirs = pets[0]?.price.currency ?? (isCurrencyKnown ? currency : await currencyOf().catch(() => currency));
    if (over()) return;
    isCurrencyKnown ||= pets.length > 0;
    write(form, "#price", `Price in ${sign(theirs)}`);
    if (theirs !== currency) {
      currency = theirs;
      if (query.has("min") || query.has("max")) return load(true); // parse the bounds in the new currency
    }
    const cards = pets.filter((pet) => !shown.has(pet.id)).map(card);
    at = next;
    for (const { id } of pets) shown.add(id);
    if (!list.parentNode) place.replaceChildren(list, more, nothing);
    if (anew) list.replaceChildren(...cards);
    else list.append(...cards);
    if (!anew) cards[0]?.querySelector("a")?.focus(); // the "more" button may get hidden
    more.hidden = at.end;
    write(more, "button", shown.size ? "More pets" : "Search more sold pets");
    list.hidden = !shown.size;
    nothing.hidden = !list.hidden;
    write(root, "[data-at=sought]", sought ? `No results for “${isolated(sought)}”` : "No pets match these filters");
    write(root, "[data-at=found]", !shown.size ? "No pets found" : `${at.end ? "" : "First "}${shown.size} pet${shown.size > 1 ? "s" : ""}`);
    history.replaceState({ ...history.state, pets: shown.size }, "");
    if (!shown.size) suggest(one(nothing, "[data-at=meant]", HTMLElement), text, over).catch(() => {});
  }
  /** @param {number} [wanted] */
  const begin = (wanted) => load(true, wanted).catch(() => {
    list.replaceChildren();
    say("That search didn’t work. Please try different words.");
  });
  const sift = () => {
    if (gone()) return;
    history.replaceState(null, "", asked(form).search);
    void begin();
  };

  fill(form, query);
  one(nothing, ".pet", HTMLElement).append(drawnElement("unknown", "box-9"));
  form.addEventListener("input", () => {
    clearTimeout(resting);
    resting = setTimeout(sift, REST_MS);
  });
  form.addEventListener("submit", (event) => {
    event.preventDefault();
    clearTimeout(resting);
    sift();
  });
  one(more, "button", HTMLButtonElement).addEventListener("click", () => void load(false));
  one(nothing, "button", HTMLButtonElement).addEventListener("click", () => {
    for (const input of form.querySelectorAll("input")) {
      if (input.type === "radio") input.checked = !input.value;
      else if (input.type === "checkbox") input.checked = false;
      else input.value = "";
    }
    sift();
    one(form, "#text", HTMLInputElement).focus();
  });
  const wanted = Math.max(history.state?.pets ?? 0, PAGE_SIZE); // Back restores a longer list
  list.append(...Array.from({ length: wanted }, () => copy("soon")));
  await Promise.race([begin(wanted), new Promise((resolve) => setTimeout(resolve, SOON_MS))]);
  return root;
}

/** @param {URLSearchParams} query */
export async function petScreen(query) {
  const { pet } = /** @type {{pet: Pet}} */ (await call("GetPet", { petId: query.get("id") ?? "" }));
  const root = copy("pet"), button = one(root, "button", HTMLButtonElement), gone = pet.status === "SOLD";
  const pay = one(root, "[data-at=pay]", HTMLAnchorElement);
  one(root, ".pet", HTMLElement).append(gone ? drawnElement(pet.species, pet.id, "gone") : petElement(pet.species, pet.id));
  write(root, "h1", isolated(pet.name));
  write(root, ".words", pet.description ?? "");
  write(root, ".price", amount(pet.price));
  const state = write(root, "[data-at=state]", "Available now.");
  if (pet.status !== "AVAILABLE") {
    whose(state, pet, gone ? "Sold. This pet has found a home." : "Reserved by another customer. Check back soon, in case the sale falls through.", ".");
  }
  const others = one(root, "[data-at=kind]", HTMLAnchorElement), many = several(pet.species).toLowerCase();
  others.textContent = many ? `Other ${many}` : "Similar pets";
  others.href = kindAddress(pet.species);
  button.hidden = pet.status !== "AVAILABLE";
  if (userIsStaff() && !button.hidden) {
    others.after(" ", element("a", { className: "button", href: address("staff", { id: pet.id }) }, "Edit"));
  }
  takes(button, pet, (taken) => {
    pay.hidden = !taken || button.hidden;
    button.classList.toggle("main", !taken);
    button.textContent = taken ? "Remove from cart" : "Add to cart";
  });
  return root;
}
