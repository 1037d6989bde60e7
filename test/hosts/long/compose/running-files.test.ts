/** The stack files of all tests, deployed by either client and exported again. */
import assert from 'node:assert/strict'
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { messageOf } from '../../../../src/base/errors.ts'
import { loadStack } from '../../../../src/compose/load/load-stack.ts'
import type { StackModel } from '../../../../src/compose/model.ts'
import { SAMPLE_FILES, SAMPLES } from '../../../contracts/stack-files/key-samples.ts'
import { deployed, DIGEST } from '../../../support/deployed-stack.ts'

const FOLDER = join(import.meta.dirname, '../../../../../test/contracts/stack-files')

async function* models(): AsyncIterable<readonly [string, () => Promise<StackModel>]> {
  const environment = {
    HOME: '/root',
    GITLAB_HOME: '/srv/gitlab',
    AIRFLOW_UID: '1000',
    SAMPLE: 'value',
    GRAFANA_PASSWORD: 'x',
  }
  const load = (folder: string, file: string) => () => loadStack({ folder, environment, files: [file] })
  for (const name of readdirSync(join(FOLDER, 'apps')))
    if (name.endsWith('.yaml')) yield [name, load(join(FOLDER, 'apps'), name)]
  for (const name of readdirSync(join(FOLDER, 'compose'))) {
    const file = readdirSync(join(FOLDER, 'compose', name)).find(each => /^(docker-)?compose\.ya?ml$/.test(each))
    yield [name, load(join(FOLDER, 'compose', name), file ?? '')]
  }
  const folder = mkdtempSync(join(tmpdir(), 'shoal-running-'))
  try {
    for (const [name, text] of Object.entries(SAMPLE_FILES)) writeFileSync(join(folder, name), text)
    for (const [at, sample] of SAMPLES.entries())
      yield [`sample ${at}`, () => loadStack({ folder, environment, files: ['-'], stdin: Buffer.from(sample) })]
  } finally {
    rmSync(folder, { recursive: true })
  }
}

/** With an image for each build, and without keys that a cluster refuses. */
function deployable(model: StackModel): StackModel {
  const services = Object.entries(model.services).map(([name, service]) => {
    const { volumes_from: _a, models: _b, pre_start: _c, provider: _d, isolation: _e, ...rest } = service
    return [name, { image: 'built:1', ...rest }] as const
  })
  const networks = Object.entries(model.networks).map(
    ([name, network]) => [name, { ...network, driver: 'overlay' }] as const,
  )
  return { ...model, services: Object.fromEntries(services), networks: Object.fromEntries(networks), models: {} }
}

test('the file of a running stack says all of it, plans no change, and keeps registry credentials', async t => {
  const [gaps, refused] = [new Set<string>(), [] as string[]]
  let count = 0
  for await (const [name, load] of models())
    for (const isShoal of [true, false]) {
      const stack = await load()
        .then(model => deployed(deployable(model), { isShoal }))
        .catch((error: unknown) => void refused.push(`${name}: ${messageOf(error).slice(0, 150)}`))
      if (stack === undefined) continue
      count++
      const file = await stack.file()
      for (const [gap] of file.matchAll(/^# - .*/gm)) gaps.add(`${name} ${gap}`)
      assert.deepEqual(await stack.changes(file), [], name)
      await stack.deploy(file.replaceAll(/^ {4}image:/gm, '    x-old: 1\n    image: web:2\n    x-image:'))
      for (const { image, registryAuth } of stack.containers())
        assert.deepEqual([image, registryAuth], [`web:2@${DIGEST}`, 'c2VjcmV0'], name)
    }
  t.diagnostic(`${count} deployments; not deployable here: ${refused.join('\n')}`)
  assert.ok(count >= 100)
  assert.deepEqual([...gaps], [])
})
