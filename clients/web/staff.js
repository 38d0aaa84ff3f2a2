// The staff screen to add, edit or remove a pet.
//
// The form keeps the species, so that staff can add pets one after the other.
import { userIsStaff } from "./account.js";
import { call, CallError, currencyOf, failureText, isFull } from "./api.js";
import { amount, amountFault, complain, copy, element, isolated, minorOf, one, say, sign, twice, write } from "./page.js";
import { drawnElement, petChanged, petElement, SPECIES_DRAWN } from "./pets.js";
import { photoData, photoOf } from "./photo.js";
import { address, go, leaving } from "./routes.js";

/** @typedef {import("./api.js").Pet} Pet */

/** Format a price for an input field: "240.00". @param {import("./api.js").Money} price */
export const priceText = (price) => amount(price).replace(/^\D+|,/g, "");

/** Return the error message for a typed price, or "" if it is valid. @param {string} text @param {string} currency */
export function priceFault(text, currency) {
  const minor = minorOf(text, currency);
  return amountFault(text, currency) || (minor > 10 ** 12 ? "The price is too high." : minor ? "" : "The price must be greater than zero.");
}

/** Return the words of which a species may be the plural. @param {string} species */
function singulars(species) {
  const word = species.trim().toLowerCase();
  return [word.replace(/s$/, ""), word.replace(/es$/, "")].filter((other) => other && other !== word);
}

/**
 * Return an error message if a species is the plural of a known one; else "". "Dogs" would be missing under
 * the filter for dogs.
 * @param {string} species @param {Set<string>} known  species of the shop's pets
 */
export function speciesFault(species, known) {
  const singular = singulars(species).find((word) => known.has(word) || SPECIES_DRAWN.includes(word));
  return singular ? `Did you mean “${isolated(singular)}”? Write the species in the singular.` : "";
}

/** Ask the shop which singulars of a species its pets have. @param {string} typed @returns {Promise<Set<string>>} */
async function speciesLike(typed) {
  const replies = await Promise.all(singulars(typed).map((species) => call("ListPets", { species, withUnavailable: true, pageSize: 1 })));
  return new Set(replies.flatMap(({ pets }) => pets?.[0]?.species ?? []));
}

/** Return a random pet id. The id also determines the pet's drawing. */
const newId = () => [...crypto.getRandomValues(new Uint8Array(8))].map((byte) => byte.toString(16).padStart(2, "0")).join("");

/** @type {Record<string, string>} */
const REFUSALS = {
  PET_NOT_AVAILABLE: "This pet is reserved or sold, so it can’t be changed.",
  PET_UNKNOWN: "This pet has been removed from the shop.",
  PET_EXISTS: "Another pet already has this id.",
  PET_INVALID: "These details aren’t valid. Check the name, species and price.",
  PICTURE_INVALID: "This photo couldn’t be saved. The other details were saved.",
};

/** Return the user's message for a failed change to a pet. @param {unknown} error */
export function explain(error) {
  if (isFull(error)) return "The shop’s database is full. Remove some pets, or ask an operator to raise the quota.";
  return REFUSALS[error instanceof CallError ? error.reason : ""] ?? failureText(error, "We can’t reach the shop. Please try again: this won’t create a duplicate.");
}

/**
 * Return a function that saves only the fields that the user has changed, so that a colleague's changes to the others stay.
 * @param {string} petId @param {Record<string, unknown>} shown the fields as the form first shows them
 */
function updater(petId, shown) {
  let saved = { ...shown };
  return async (/** @type {Record<string, unknown>} */ fields) => {
    const changes = Object.entries(fields).filter(([field, value]) => JSON.stringify(value) !== JSON.stringify(saved[field]));
    for (const [field] of changes) saved[field] = undefined; // a call that fails may still have changed them
    await call("UpdatePet", { petId, ...Object.fromEntries(changes) });
    saved = { ...fields };
  };
}

/** @param {URLSearchParams} query "id" is the pet to edit; without it, the screen adds a pet */
export async function staffScreen(query) {
  if (!userIsStaff()) throw new CallError("not_found", "for staff alone");
  const root = copy("staff"), form = one(root, "form", HTMLFormElement), fault = one(form, "#staff-error", HTMLElement);
  const name = one(form, "#name", HTMLInputElement), species = one(form, "#species", HTMLInputElement);
  const price = one(form, "#amount", HTMLInputElement), description = one(form, "#description", HTMLTextAreaElement);
  const roll = one(root, "[data-at=roll]", HTMLElement), file = one(root, "[data-at=file]", HTMLInputElement);
  const frame = one(root, ".pet", HTMLElement), currency = await currencyOf();
  let id = query.get("id") ?? "";
  /**
   * The photo to upload on saving. null removes the current photo, and undefined keeps it.
   * @type {HTMLCanvasElement | null | undefined}
   */
  let photo;
  const there = Boolean(id);
  if (there) {
    const { pet } = /** @type {{pet: Pet}} */ (await call("GetPet", { petId: id }));
    name.value = pet.name;
    species.value = pet.species;
    price.value = priceText(pet.price);
    description.value = pet.description ?? "";
    one(form, ".tools", HTMLElement).append(twice("Remove pet", `Confirm: remove ${isolated(pet.name)} permanently`, async () => {
      try {
        await call("RemovePet", { petId: id });
        go("");
        say(`${isolated(pet.name)} has been removed.`);
      } catch (error) {
        complain(fault, explain(error));
      }
    }));
  } else {
    id = newId();
  }
  write(root, "h1", there ? `Edit ${name.value}` : "Add a pet");
  write(form, "label[for=amount]", `Price in ${sign(currency)}`);
  write(form, ".main", there ? "Save" : "Add pet");
  one(form, "datalist", HTMLElement).append(...SPECIES_DRAWN.map((value) => element("option", { value })));
  const draw = () => frame.replaceChildren(drawnElement(species.value.trim().toLowerCase(), id));
  if (there) frame.append(petElement(species.value, id));
  else draw();
  const showPrice = () => { // shows how the typed price is parsed
    const minor = minorOf(price.value, currency);
    write(form, "#amount-read", minor ? amount({ minor, currency }) : "");
  };
  price.addEventListener("input", showPrice);
  showPrice();
  species.addEventListener("input", () => {
    if (!there && !photo) draw();
  });
  roll.textContent = there ? "Use the drawing" : "Try another drawing";
  roll.addEventListener("click", () => {
    photo = there ? null : undefined;
    if (!there) id = newId();
    draw();
  });
  file.addEventListener("change", async () => {
    const chosen = file.files?.[0];
    if (!chosen) return;
    try {
      photo = await photoOf(chosen);
      frame.replaceChildren(photo);
      complain(fault, "");
    } catch {
      complain(fault, "This file isn’t a supported image. Try a JPEG or PNG.");
    }
  });

  const save = one(form, ".main", HTMLElement), added = one(form, "[data-at=added]", HTMLElement), gone = leaving();
  const fields = [name, species, price, description, file];
  /**
   * Reset the form for the next pet. It keeps the species, and whatever was entered during the save.
   * @param {string} last  the name of the pet just added
   * @param {{value: string}[]} saved  the fields that are as they were saved
   */
  const goOn = (last, saved) => {
    added.replaceChildren(element("a", { href: address("pet", { id }) }, isolated(last)), " has been added. ",
      element("a", { href: address("staff", { id }) }, "Edit"));
    for (const field of saved) if (field !== species) field.value = "";
    id = newId();
    roll.hidden = false;
    if (!photo) draw();
    showPrice();
    if (saved.length === fields.length) name.focus();
  };
  const readFields = () => ({
    name: name.value.trim(), species: species.value, price: { minor: String(minorOf(price.value, currency)), currency },
    description: description.value.replace(/\s+/g, " ").trim(), // a description is one line
  });
  const shown = readFields(), update = updater(id, shown);
  /** Show each field's error, and focus the first. Returns true if there is any. @param {[HTMLInputElement, string][]} faults */
  const reject = (faults) => {
    for (const [input, text] of faults) complain(one(form, `#${input.name}-error`, HTMLElement), text, input);
    const wrong = faults.find(([, text]) => text);
    wrong?.[0].focus();
    return Boolean(wrong);
  };
  form.addEventListener("input", () => complain(fault, ""));
  form.addEventListener("submit", async (event) => {
    event.preventDefault();
    if (save.ariaBusy) return;
    complain(fault, "");
    if (reject([
      [name, name.value.trim() ? "" : "Enter a name."],
      [species, species.value.trim() ? "" : "Enter a species."],
      [price, priceFault(price.value, currency)],
    ])) return;
    const pet = readFields(), sentPhoto = photo, sent = fields.map(({ value }) => value);
    save.ariaBusy = "true";
    added.replaceChildren();
    try {
      if (pet.species !== shown.species && reject([[species, speciesFault(pet.species, await speciesLike(pet.species))]])) return;
      roll.hidden = !there; // the pet may exist from now on, so its id must not change
      await (there ? update(pet) : call("AddPet", { pet: { id, ...pet } }).catch((error) => {
        if (error.reason !== "PET_EXISTS") throw error;
        return call("UpdatePet", { petId: id, ...pet }); // an earlier attempt added the pet, but its reply or photo was lost
      }));
      if (sentPhoto !== undefined) {
        await call("SetPicture", { petId: id, data: sentPhoto ? photoData(sentPhoto) : "" });
        await petChanged(id);
      }
      if (photo === sentPhoto) photo = undefined;
      const saved = fields.filter((field, i) => field.value === sent[i]);
      if (!there) goOn(pet.name, saved);
      else if (saved.length < fields.length || photo !== undefined) added.append("Saved, except for what you changed meanwhile. Save again to keep that too.");
      else if (!gone()) go(address("pet", { id }), true);
    } catch (error) {
      complain(fault, explain(error));
    } finally {
      save.ariaBusy = null;
    }
  });
  return root;
}
