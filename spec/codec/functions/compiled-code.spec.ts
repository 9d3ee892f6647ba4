// Code in the forms that compilers print. spec/frameworks/compilers.spec.ts runs the compilers themselves.
import { expect, test } from "bun:test";
import { capture, decode, encode, scope } from "../../../src/codec/index.ts";
import { encodeError } from "../refused.ts";

type Run = () => unknown;

const evaluate = (text: string): Run => new Function("capture", "scope", `"use strict"; ${text}`)(capture, scope);
const sent = (fn: Run): Run => decode(encode(fn, { code: true }), { code: true }) as Run;

test.each<[string, string, unknown]>([
  ["swapped names", "let t=1,e=2;return capture(()=>[t,e],()=>({e:t,t:e}))", [1, 2]],
  ["a key that a local has", "let t=1;return capture(({n=5}={})=>({n,t}),()=>({n:t}))", { n: 5, t: 1 }],
  ["an import", "let path_1={f:x=>x+1};return capture(()=>(0,path_1.f)(1),()=>({f:path_1.f}))", 2],
  ["an assigned export", "let lib={n:1};return capture(()=>++lib.n+lib.n,function(){return{n:lib.n}})", 4],
  ["an outer scope", "let t=1,e=2;return capture(()=>t+e,()=>({own:t}),scope(()=>({all:e})))", 3],
  ["a key that replaces a variable", "let rate=1;return capture(()=>rate,()=>({old:rate,rate:2}))", 2],
  ["an inlined constant", "let n=1;return capture(()=>n+2,()=>({rate:n,n:2}))", 3],
  ["a thunk that computes its object", "let t=1,e=2;return capture(()=>t,()=>{const o={e:t};return{t,e}})", 1],
  ["__name", 'return()=>{const f=__name(()=>1,"inner");return f.name}', "inner"],
  ["a minified __name", 'return()=>{function f(){}return i(f,"inner"),f.name}', "inner"],
])("a function with %s can be sent, and sent on", (_, text, expected) => {
  expect(sent(sent(evaluate(text)))()).toEqual(expected);
});

test.each([
  ["another property", "let t={a:1,b:2};return capture(()=>t.a+t.b,()=>({a:t.a}))"],
  ["a method's object", "let t={a(){return this}};return capture(()=>t.a(),()=>({a:t.a}))"],
  ["a function that only resembles __name", 'return()=>{t(()=>1,"click")}'],
])("%s is still reported as missing", (_, text) => {
  expect(encodeError(evaluate(text), { code: true }).message).toContain("t is neither captured nor global");
});
