/** A project with files that the real sops wrote, deployed to a real host. */
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { Lab, run, type Output } from '../../../support/lab.ts'
import { ProjectFolder } from '../../../support/project-folder.ts'
import { encrypt, missingSops, newAgeKey } from '../../../support/real-sops.ts'

const skip = await missingSops()
const key = await newAgeKey()
const IDLE = 'init: true, command: sleep 600, deploy: {update_config: {monitor: 1s}}'
const BUSYBOX = `image: busybox, pull_policy: never, ${IDLE}`

let lab: Lab
before(async () => {
  if (skip !== false) return
  lab = await Lab.up('shoallongsops', 1)
  await lab.form(1, 1)
})
after(async () => {
  if (skip === false) await lab[Symbol.asyncDispose]()
})

async function shoal(project: ProjectFolder, env: Record<string, string>, ...args: readonly string[]): Promise<Output> {
  const command = [join(process.cwd(), 'deploy/bin/shoal'), '-H', `unix://${lab.socket(1)}`, ...args]
  return run('env', ['-C', project.path, ...command], { env: { XDG_CONFIG_HOME: project.path, ...env } })
}
function said({ status, stdout, stderr }: Output, wanted = 0): string {
  assert.equal(status, wanted, stdout + stderr)
  return stdout + stderr
}
async function inside(service: string, script: string): Promise<string> {
  const id = await lab.ok(1, 'ps', '-qn1', '--filter', `label=com.docker.swarm.service.name=${service}`)
  return lab.ok(1, 'exec', id, 'sh', '-c', script)
}

test(
  'up decrypts secrets, configs, mounts and variables, and nothing shows or stores them in the clear',
  { skip },
  async () => {
    const encrypted = (version: number) => ({
      '.env': encrypt(key, '.env', `COMPOSE_PROJECT_NAME=vault\nPW=hunter-variable-${version}\n`),
      'db.enc': encrypt(key, 'db', `hunter-file-secret-${version}\n`),
      'conf.json': encrypt(key, 'conf.json', `{"a":"hunter-file-config-${version}"}`),
      'app.yaml': encrypt(key, 'app.yaml', `a: hunter-file-mount-${version}\n`),
    })
    const compose = (environment: string): string => `services:
      app:
        {${IDLE}, build: {context: image, secrets: [db]}, environment: {${environment}},
         secrets: [db], configs: [conf], volumes: ['./app.yaml:/etc/app.yaml:ro']}
    \nsecrets: {db: {file: db.enc}}\nconfigs: {conf: {file: conf.json}}`
    using project = new ProjectFolder({
      ...encrypted(1),
      'compose.yaml': compose('URL: "db://${PW}", KEY: "${SHOAL_AGE_KEY:-none}"'),
      'image/Dockerfile': 'FROM busybox\nRUN --mount=type=secret,id=db wc -c </run/secrets/db >/size',
    })
    const outputs: string[] = []
    const must = async (status: number, ...args: readonly string[]): Promise<string> => {
      outputs.push(said(await shoal(project, { SHOAL_AGE_KEY: key.identity }, ...args), status))
      return outputs.at(-1) ?? ''
    }
    const seen = async (): Promise<string> =>
      (await inside('vault_app', 'echo $URL $KEY; cat /size /run/secrets/db /conf /etc/app.yaml')).replace(/\s+/g, ' ')
    const wanted = (n: number): string =>
      `db://hunter-variable-${n} none 21 hunter-file-secret-${n} ` +
      `{ "a": "hunter-file-config-${n}" } a: hunter-file-mount-${n}`

    assert.match(
      said(await shoal(project, {}, 'up'), 1),
      /cannot decrypt \.env: .* there is no age key in SOPS_AGE_KEY/,
    )
    await must(0, 'up')
    assert.equal(await seen(), wanted(1))
    // Encrypted anew, the files differ and their values do not.
    project.write(encrypted(1))
    assert.match(await must(0, 'up'), /vault is up to date/)
    project.write(encrypted(2))
    assert.match(await must(0, 'up'), /environment\.URL: changed/)
    assert.equal(await seen(), wanted(2))
    project.write({ 'compose.yaml': compose('') })
    assert.match(await must(2, 'up', '--dry-run', '--show-values'), /environment\.URL: changed \(not shown\)/)
    assert.match(await must(0, 'stack', 'config', 'vault'), /URL: \$\{DECRYPTED:\?/)
    await must(0, 'stack', 'config')
    outputs.push(JSON.stringify(await shoal(project, {}, 'stack', 'diff', 'vault', '1', '2')))
    assert.match(outputs.at(-1) ?? '', /not shown/)
    await must(0, 'stack', 'rollback', '--detach=false', 'vault', '1')
    assert.equal(await seen(), wanted(1))

    outputs.push(await lab.ok(1, 'events', '--since', '0', '--until', '0s'), lab.log(1))
    assert.doesNotMatch(outputs.join('\n'), /hunter|AGE-SECRET/)
    const onDisk = await run('grep', [
      '-rlaE',
      '-D',
      'skip',
      'hunter-file|AGE-SECRET',
      join(lab.folder, 'h1', 'data'),
      project.path,
    ])
    assert.deepEqual([onDisk.status, onDisk.stdout], [1, ''])
    await must(0, 'stack', 'rm', 'vault')
  },
)

test(
  'a script of 0.1.0 still sends an encrypted file with its key, and x-sops decrypts beside it',
  { skip },
  async () => {
    const file = encrypt(key, 'app.env', 'A=hunter-1\n')
    using project = new ProjectFolder({
      'app.env': file,
      'stack.yaml': `services: {app: {${BUSYBOX}, secrets: [sealed, opened, key], env_file: app.env}}
secrets: {sealed: {file: app.env}, opened: {file: app.env, x-sops: true}, key: {environment: SOPS_AGE_KEY}}`,
    })
    const args = ['stack', 'deploy', '--detach=false', '-c', 'stack.yaml', 'old']
    assert.match(said(await shoal(project, { SOPS_AGE_KEY: key.identity }, ...args)), /sealed: is in sops format/)
    assert.equal(
      await inside('old_app', 'cd /run/secrets; echo $A; cat sealed opened key'),
      `hunter-1\n${file}A=hunter-1\n${key.identity}`,
    )
    said(await shoal(project, {}, 'stack', 'rm', 'old'))
  },
)

test("the managers' refusal of a decrypted value does not quote it", { skip }, async () => {
  using project = new ProjectFolder({
    'sops/age/keys.txt': key.identity,
    '.env': encrypt(key, '.env', 'N=hunter-2\n'),
    'compose.yaml':
      'services: {app: {image: busybox, pull_policy: never, deploy: {labels: {shoal.update.warm-up: "${N}"}}}}',
  })
  const output = said(await shoal(project, {}, 'up'), 1)
  assert.match(output, /warm-up.*\(decrypted\)/)
  assert.doesNotMatch(output, /hunter/)
})
