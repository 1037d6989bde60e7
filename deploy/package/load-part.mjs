/**
 * Loads the parts of a bundled program on demand; bundle.mjs puts it beside them. An upgrade deletes their files while
 * the program may still run, so they are held open from its start, which costs no memory.
 */
import { existsSync, openSync, readdirSync } from 'node:fs'
import { register } from 'node:module'

/** Module hooks that read the open files. They run in a thread, and so are registered only after an upgrade. */
const HOOKS = `
import { readFileSync } from 'node:fs'
let held
export function initialize(descriptors) {
  held = descriptors
}
export function resolve(name, context, next) {
  const url = name.startsWith('./') ? new URL(name, context.parentURL).href : name
  return held.has(url) ? { url, shortCircuit: true } : next(name, context)
}
export function load(url, context, next) {
  if (!held.has(url)) return next(url, context)
  return { format: 'module', source: readFileSync(held.get(url)), shortCircuit: true }
}`

/** Descriptors by URL. A part's name is a hash of its text, so a file of that name is the right one. */
const held = new Map(
  readdirSync(new URL('.', import.meta.url))
    .filter(name => /^(part-\w+|load-part)\.js$/.test(name))
    .map(name => new URL(name, import.meta.url))
    .map(url => [url.href, openSync(url, 'r')]),
)
const loaded = new Map()
let isReplaced = false

export async function loadPart(name) {
  if (loaded.has(name)) return loaded.get(name)
  // Before the import, because Node remembers a module whose own imports have failed.
  if (!isReplaced && ![...held.keys()].every(url => existsSync(new URL(url)))) {
    register(`data:text/javascript,${encodeURIComponent(HOOKS)}`, { data: held })
    isReplaced = true
  }
  loaded.set(name, await import(name))
  return loaded.get(name)
}
