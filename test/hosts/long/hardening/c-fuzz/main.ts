/** npm run fuzz [-- SECONDS [TARGET…]]: fuzzes each target for 20 minutes. The next run goes on from its corpus. */
import { join } from 'node:path'
import { messageOf } from '../../../../../src/base/errors.ts'
import { fuzz, TARGETS, type Target } from './targets.ts'

const FOLDER = join(import.meta.dirname, '../../../../../../.fuzz')
const [seconds = '1200', ...names] = process.argv.slice(2)
const isTarget = (name: string): name is Target => Object.hasOwn(TARGETS, name)

if (!/^[1-9]\d*$/.test(seconds) || !names.every(isTarget)) {
  console.error(`usage: npm run fuzz -- [SECONDS [${Object.keys(TARGETS).join('|')}]…]`)
  process.exit(2)
}
for (const target of names.length > 0 ? names : Object.keys(TARGETS).filter(isTarget)) {
  const limits = [`-max_total_time=${seconds}`, '-timeout=60']
  const { executions, edges, allEdges } = await fuzz(target, FOLDER, limits).catch((error: unknown) => {
    console.error(messageOf(error))
    process.exit(1)
  })
  console.log(`${target}: ${executions} executions, ${edges} of ${allEdges} edges, no failure`)
}
