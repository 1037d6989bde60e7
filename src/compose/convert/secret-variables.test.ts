import assert from 'node:assert/strict'
import test from 'node:test'
import { loadTexts } from '../../../test/support/stack-files.ts'
import { asWritten } from '../../api/swarm/secret-variables.ts'
import { exportStack } from '../export/export-stack.ts'
import { convertStack } from './convert-stack.ts'

async function convert(keys: string, top = '', isShoal = true) {
  const files = { 'stack.yaml': `services: {web: {image: web, ${keys}}}\n${top}`, key: 'x' }
  const model = await loadTexts(files, { runCommand: async () => Buffer.from('printed') })
  const { request, warnings } = convertStack({ stack: 'shop', model, isShoal })
  return { request, warnings, container: request.Services?.[0]?.TaskTemplate?.ContainerSpec ?? {} }
}

test("a variable names the file's secret, or else the cluster's", async () => {
  const { container, request } = await convert(
    "environment: {A: 'secret://own', B: 'secret://kept', C: 'secret://run', D: plain}",
    'secrets: {own: {file: ./key}, run: {x-command: pass}}',
  )
  assert.deepEqual(container.Env, ['D=plain'])
  assert.deepEqual(asWritten(container).Env, [
    'D=plain',
    'A=secret://shop_own',
    'B=secret://kept',
    'C=secret://shop_run',
  ])
  assert.deepEqual(
    request.Secrets?.map(({ Name }) => Name),
    ['shop_own', 'shop_run'],
  )
})

test('an address that stays text gets a warning, unless it is quoted', async () => {
  const { warnings } = await convert("environment: {URL: 'db://me:secret://pw@db'}, command: 'run secret://pw'")
  assert.match(warnings.join('\n'), /web.environment: secret:.* stays plain text[^]*web.command: secret:/)
  const quoted = await convert(`environment: {A: '{{"secret://pw"}}'}`)
  assert.deepEqual([quoted.warnings, quoted.container.Secrets], [[], undefined])
})

test("Docker's managers get no secret variable, and not its text either", async () => {
  await assert.rejects(
    convert("environment: {A: 'secret://pw'}", '', false),
    /environment.A: Docker's managers have no/,
  )
})

test('an exported stack keeps secret variables and plain ones apart', async () => {
  const { container } = await convert("environment: {A: 'secret://own'}", 'secrets: {own: {file: ./key}}')
  const ContainerSpec = { ...container, Env: ['B=secret://text'] }
  const model = exportStack({
    name: 'shop',
    networks: [],
    services: [{ Name: 'shop_web', TaskTemplate: { ContainerSpec } }],
  })
  const [again] = convertStack({ stack: 'shop', model, isShoal: true }).request.Services ?? []
  assert.deepEqual(again?.TaskTemplate?.ContainerSpec?.Secrets, container.Secrets)
  assert.deepEqual(again?.TaskTemplate?.ContainerSpec?.Env, ['B={{"secret://text"}}'])
})
