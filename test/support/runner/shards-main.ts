/**
 * `shards-main.ts [--overflow]` prints the job matrix of a workflow as JSON: the folders of all long tests, or of this
 * landing's overflow. Workflows run the source with Node.js 24 and no installation, so it must import no package.
 */
import { dirname } from 'node:path'
import { parseArgs } from 'node:util'
import { planLanding } from './ci.ts'
import { LONG_TESTS } from './long-tests.ts'

const { values } = parseArgs({ options: { overflow: { type: 'boolean' } } })
const tests = values.overflow === true ? planLanding().overflow : LONG_TESTS
console.log(JSON.stringify([...new Set(tests.map(({ file }) => `${dirname(file)}/`))]))
