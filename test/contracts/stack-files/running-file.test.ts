/** Files made from running specs, against the managers' own stack service. */
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { test } from 'node:test'
import { hasCode, messageOf } from '../../../src/base/errors.ts'
import { deployed, DIGEST } from '../../support/deployed-stack.ts'
import { loadTexts } from '../../support/stack-files.ts'

const FOLDER = join(import.meta.dirname, '../../../../test/contracts/stack-files')

test('an edit changes only its field; the digest, and what the comment names, stay', async () => {
  const model = await loadTexts({ 'stack.yaml': 'services: { web: { image: "web:1", environment: [A=$$1, B=2] } }' })
  const stack = await deployed(model, {
    edit: json =>
      json
        .replace('"Image":"web:1"', `"Image":"web:1@${DIGEST}"`)
        .replace('"Privileges":{}', '"Privileges":{"NoNewPrivileges":true}')
        .replace('"A=$1","B=2"', () => '"B=2","A=$1"'),
  })
  const file = await stack.file()
  assert.match(file, /^# Made from the running specs.*\n# It has no comments, anchors/)
  assert.deepEqual(file.match(/^# - .*/gm), [
    '# - service app_web: TaskTemplate.ContainerSpec.Privileges.NoNewPrivileges',
  ])
  assert.deepEqual(await stack.changes(file), [])
  assert.deepEqual(await stack.changes(file.replace('replicas: 1', 'replicas: 3')), [
    'update app_web Mode.Replicated.Replicas',
  ])
})

test("a text cannot refer to the daemon's files or variables, and errors name line and column", async () => {
  const stack = await deployed(await loadTexts({ 'stack.yaml': 'services: { web: { image: web } }' }))
  const file = join(FOLDER, 'files/some.env')
  const web = (line: string): string => `services:\n  web:\n    image: web\n    ${line}\n`
  for (const [text, expected] of [
    [web(`env_file: ${file}`), /4:\d+: services.web.env_file: is not possible/],
    [web(`env_file: [{ path: ${file}, required: false }]`), /env_file: is not possible/],
    [web(`label_file: ${file}`), /4:\d+: services.web.label_file: is not possible/],
    [web(`extends: { file: ${file}, service: a }`), /4:\d+: services.web.extends: is not possible/],
    [web(`security_opt: ["seccomp=${file}"]`), /4:\d+: services.web.security_opt\[0\]: is not possible/],
    [web('volumes: ["../data:/data"]'), /4:\d+: services.web.volumes\[0\]: .*absolute path/],
    [web('volumes: ["~/data:/data"]'), /absolute path/],
    [web('build: .'), /services.web.build: is not possible/],
    [web('user: ${PATH}'), /4:11: services.web.user: the variable PATH is not set/],
    [web('user: ${constructor}'), /the variable constructor is not set/],
    [`include: [${file}]`, /1:\d+: include: is not possible/],
    [`secrets: { a: { file: ${file} } }`, /1:\d+: secrets.a.file: is not possible/],
    ['configs: { a: { environment: PATH } }', /1:\d+: configs.a.environment: is not possible/],
    [web('imgae: x'), /^stack.yaml:4:5: /],
    [web('ports: [80'), /^stack.yaml:\d+:\d+: /m],
    ['services: {}', /has no services/],
    [`#${'x'.repeat(2 ** 20)}`, /larger than/],
  ] as const)
    await assert.rejects(stack.changes(text), error => {
      assert.match(messageOf(error), expected)
      return hasCode(error, 'bad-stack-file')
    })
  await stack.deploy(web('environment: [PATH, "A=${PATH:-none}"]'))
  assert.deepEqual(stack.containers()[0]?.env, ['A=none', 'PATH'])
})
