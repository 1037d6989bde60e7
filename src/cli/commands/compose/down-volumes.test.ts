import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ShoalError } from '../../../base/errors.ts'
import { FakeClock } from '../../../platform/clock/fake-clock.ts'
import type { CliContext } from '../../cli-context.ts'
import { removeVolumes } from './down-volumes.ts'

test("a removed volume's data is promised only if its node has set it aside", async () => {
  const outputOf = async (isSetAside: boolean): Promise<string> => {
    const paths = new Set(['/nodes/h1'])
    const api = {
      get: async (path: string) => {
        if (!paths.has(path)) throw new ShoalError('not-found', 'no-such-volume', path)
        return {}
      },
      json: async (_method: 'DELETE', path: string) => isSetAside && paths.add(`${path}.removed`),
    }
    let output = ''
    const context = { api: () => api, clock: new FakeClock(), stdout: { write: (text: string) => (output += text) } }
    await removeVolumes(context as unknown as CliContext, [{ name: 'data', node: 'h1', keptBecause: undefined }])
    return output
  }
  assert.match(await outputOf(true), /kept for a week.*--source data\.removed$/m)
  assert.equal(await outputOf(false), 'Removing volume data\n')
})
