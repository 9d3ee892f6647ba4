import { useToken } from "./api.ts";
import { el } from "./elements.ts";

/** Shows the token form, and calls `done` once it is submitted. */
export function signIn(container: HTMLElement, reason: string, done: () => void): void {
  const input = el("input", { type: "password", id: "token", autocomplete: "off", required: "", spellcheck: "false" });
  const form = el(
    "form",
    { class: "sign-in" },
    el("h2", {}, "This server needs a token"),
    el("p", {}, "Enter a token from the server's --token-file. It is remembered until you close this tab."),
    el("label", { for: "token" }, "Token"),
    input,
    el("button", { type: "submit" }, "Sign in"),
    el("p", { class: "failure", role: "alert" }, reason),
  );
  form.addEventListener("submit", event => {
    event.preventDefault();
    // Accept a whole line pasted from the token file.
    useToken(input.value.trim().replace(/^(read|write)\s+/, ""));
    done();
  });
  container.replaceChildren(form);
  input.focus();
}
