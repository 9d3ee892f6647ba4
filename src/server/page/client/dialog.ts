import { button, el } from "./elements.ts";

/** Asks the user to confirm an irreversible action. Escape and Cancel resolve to false. */
export function confirmed(question: string, about: string, action: string): Promise<boolean> {
  return new Promise(resolve => {
    const title = el("h2", { id: "question" }, question);
    const dialog = el("dialog", { "aria-labelledby": "question" }, title, el("p", {}, about));
    const cancel = button("Cancel", () => dialog.close("no"), { autofocus: "" });
    const go = button(action, () => dialog.close("yes"), { class: "danger" });
    dialog.append(el("div", { class: "fields" }, cancel, go));
    dialog.addEventListener("close", () => {
      dialog.remove();
      resolve(dialog.returnValue === "yes");
    });
    document.body.append(dialog);
    dialog.showModal();
  });
}
