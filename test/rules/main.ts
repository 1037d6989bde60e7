/** `node dist/test/rules/main.js [root]` checks the house rules: a line per fault; status 1 if there is any. */
import { findLongLines } from './long-lines.ts'
import { findSecondWays } from './second-ways.ts'
import { listDocuments, readSources, tidy } from './tidy.ts'
import { findUnknownNames } from './unknown-names.ts'

const root = process.argv[2] ?? '.'
const sources = readSources(root)
const faults = [
  ...tidy(sources),
  ...findSecondWays(sources),
  ...findLongLines(sources),
  ...findUnknownNames(sources, listDocuments(root)),
]
for (const { path, line, text } of faults) console.log(`${path}:${line}: ${text}`)
process.exitCode = faults.length > 0 ? 1 : 0
