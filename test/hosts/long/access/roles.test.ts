/** The manual's table of roles: each role tries each action with both command lines and the dashboard's routes. */
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { buffer } from 'node:stream/consumers'
import { after, before, test } from 'node:test'
import { ROLES, type ApiRole, type Session } from '../../../../src/api/dashboard/access.ts'
import { CHANGES_ENTRY, type SentFiles } from '../../../../src/api/engine/sent-files.ts'
import type { Service } from '../../../../src/api/engine/swarm-json.ts'
import { packTar } from '../../../../src/system/tar.ts'
import { CURRENT_DOCKER, unpackCurrentDocker } from '../../../support/current-docker.ts'
import { shoalOk } from '../../../support/dashboard-lab.ts'
import { dispose } from '../../../support/dispose.ts'
import { Lab } from '../../../support/lab.ts'
import { ProjectFolder } from '../../../support/project-folder.ts'
import { HOST, Job, ORIGIN, SHOAL } from './tokens/job.ts'

const HIDDEN = 'hunter2'
const SLEEPER = 'image: busybox, pull_policy: never, init: true, stop_grace_period: 0s'
const QUICK = 'update_config: { monitor: 1ms }, rollback_config: { monitor: 1ms }'
const project = new ProjectFolder({
  'bank.yaml': `services:
  web: { ${SLEEPER}, command: [sh, -c, "echo hello; exec sleep 600 # ${HIDDEN}"], environment: { KEY: ${HIDDEN} },
    configs: [conf], deploy: { ${QUICK}, labels: { pin: ${HIDDEN} } } }
  slow: { ${SLEEPER}, command: [sleep, "600"], deploy: { replicas: 2, update_config: { delay: 1h } } }
configs: { conf: { content: ${HIDDEN} } }`,
  'compose.yaml': `services: { web: { ${SLEEPER}, command: [sleep, "600"], deploy: { ${QUICK} } } }`,
})

/**
 * `shoal …`, `docker …`, or a request as the dashboard sends it: `METHOD PATH [JSON]`. With a pattern, a try counts as
 * granted only if its output matches, or else the `state` of its action afterwards.
 */
type Try = readonly [line: string, expected?: RegExp]

interface Action {
  /** The row that names the action, and its words there. */
  readonly row: ApiRole
  readonly words: string
  /** Default: the row's role and those above it. */
  readonly roles?: readonly ApiRole[]
  /** The admin's command line that shows what the tries change. */
  readonly state?: string
  readonly tries: readonly Try[]
}

const web = (format: string): string => `service inspect bank_web -f ${format}`
const ACTIONS: readonly Action[] = [
  {
    row: 'viewer',
    words: 'read-only access to nodes',
    tries: [
      ['shoal node ls', /Leader/],
      ['GET /nodes', /Leader/],
    ],
  },
  {
    row: 'viewer',
    words: 'services',
    tries: [
      ['shoal service ps bank_web', /bank_web\.1/],
      ['GET /services?status=1&rollout=1', /^(?=.*bank_web).*"Rollout"/s],
    ],
  },
  {
    row: 'viewer',
    words: 'logs',
    tries: [
      ['shoal service logs bank_web', /hello/],
      ['GET /shoal/logs?service=bank_web', /hello/],
    ],
  },
  {
    row: 'viewer',
    words: 'events',
    tries: [
      ['shoal events --filter type=audit --since 1h --until 0s', /stack deploy bank/],
      ['GET /shoal/audit', /stack deploy/],
      ['shoal stack history bank', /^1 .* succeeded/m],
    ],
  },
  { row: 'viewer', words: 'alerts', tries: [['shoal alert ls'], ['shoal alert history'], ['GET /shoal/alerts']] },
  {
    row: 'viewer',
    words: 'without environment variables, commands or the contents of configs',
    roles: ['admin'],
    tries: [
      ['shoal service inspect bank_web', new RegExp(HIDDEN)],
      ['shoal config inspect --pretty bank_conf', new RegExp(HIDDEN)],
      ['GET /services/bank_web', new RegExp(HIDDEN)],
      ['GET /configs/bank_conf', /"Data"/],
    ],
  },
  {
    row: 'operator',
    words: 'also scale',
    state: web('{{.Spec.Mode.Replicated.Replicas}}'),
    tries: [
      ['shoal service scale bank_web=2', /^2$/],
      ['docker service scale -d bank_web=3', /^3$/],
      ['shoal compose -p bank scale web=2', /^2$/],
      ['POST /shoal/services/bank_web/scale {"Replicas":1}', /^1$/],
    ],
  },
  {
    row: 'operator',
    words: 'restart',
    state: web('{{.Spec.TaskTemplate.ForceUpdate}}'),
    tries: [
      ['shoal service restart bank_web'],
      ['shoal compose -p bank restart web'],
      ['docker service update -d --force bank_web'],
      ['POST /shoal/services/bank_web/restart {}'],
    ],
  },
  {
    row: 'operator',
    words: 'roll back services',
    state: web('{{.Spec.TaskTemplate.ForceUpdate}}'),
    tries: [
      ['shoal service rollback bank_web'],
      ['docker service rollback -d bank_web'],
      ['POST /shoal/services/bank_web/rollback {}'],
    ],
  },
  {
    row: 'operator',
    words: 'pause updates',
    state: 'service inspect bank_slow -f {{.UpdateStatus.State}}',
    tries: [
      ['shoal service pause bank_slow', /^paused$/],
      ['POST /shoal/services/bank_slow/resume {}', /^updating$/],
      ['POST /shoal/services/bank_slow/pause {}', /^paused$/],
      ['shoal service resume bank_slow', /^updating$/],
    ],
  },
  {
    row: 'operator',
    words: 'drain nodes',
    state: 'node inspect h2 -f {{.Spec.Availability}}',
    tries: [
      ['shoal node drain h2', /^drain$/],
      ['docker node update --availability pause h2', /^pause$/],
      ['POST /shoal/nodes/h2/availability {"Availability":"drain"}', /^drain$/],
      ['shoal node update --availability active h2', /^active$/],
    ],
  },
  {
    row: 'deployer',
    words: 'deploy and remove certain stacks, typically from CI',
    state: 'stack ls',
    tries: [
      ['shoal up', /shop/],
      ['DELETE /shoal/stacks/shop', /^(?![^]*shop)/],
      [
        'POST /shoal/stacks/shop/deploy ' +
          '{"Services":[{"Name":"shop_a","TaskTemplate":{"ContainerSpec":{"Image":"busybox"}}}]}',
        /shop/,
      ],
      ['shoal stack rm shop', /^(?![^]*shop)/],
    ],
  },
  {
    row: 'deployer',
    words: 'no dashboard',
    roles: ROLES,
    tries: [['POST /shoal/session {"Token":"INVITATION"}', /"Key"/]],
  },
  {
    row: 'admin',
    words: 'everything, which amounts to root on the nodes',
    state: 'inspect bank_web h2 -f {{json .Spec}}',
    tries: [
      ['shoal service update -d --force --env-add A=1 bank_web'],
      ['shoal service update -d --replicas 2 --mount-add type=bind,src=/tmp,dst=/host bank_web'],
      ['docker service update -d --no-resolve-image --image busybox:other bank_web'],
      ['docker service update -d --label-add a=1 bank_web'],
      ['shoal node update --availability pause --label-add a=1 h2'],
      ['POST /nodes/h2/update?version=VERSION {"Role":"worker","Availability":"active","Labels":{"b":"1"}}'],
    ],
  },
]

let lab: Lab
let job: Job
const tokens = new Map<ApiRole, string>()
/** What the dashboard's page sends: the key of a session, which a deployer cannot have. */
const keys = new Map<ApiRole, string>()
const invitations = new Map<ApiRole, string>()
const admin = (line: string): Promise<string> => shoalOk(lab, 1, ...line.split(/ (?![^{]*\}\})/))

before(async () => {
  ;[lab] = await Promise.all([Lab.up('roles', 2), unpackCurrentDocker()])
  await lab.form(2, 1)
  await admin(`up -q -p bank -f ${project.path}/bank.yaml`)
  await admin('service update -d --force bank_slow')
  job = await Job.at(lab, 1)
  tokens.set('deployer', await admin('token create ci --stack shop'))
  for (const role of ROLES) {
    tokens.set(role, await admin(`token create ${role} --role ${role}`))
    const Token = (await admin(`dashboard invite ${role}-page --role ${role}`)).split('#')[1] ?? ''
    invitations.set(role, Token)
    const curl = ['curl', '-s', '--cacert', job.caPath, '-d', JSON.stringify({ Token }), `${ORIGIN}/shoal/session`]
    keys.set(role, (JSON.parse(await job.run(0, curl)) as Session).Key)
  }
})
after(async () => {
  project[Symbol.dispose]()
  await dispose(lab)
})

async function attempt(role: ApiRole, line: string): Promise<{ readonly isOk: boolean; readonly output: string }> {
  const [first = '', ...rest] = line.split(' ')
  const token = tokens.get(role) ?? ''
  if (first === 'shoal') return job.attempt([SHOAL, ...rest], { SHOAL_TOKEN: token }, project.path)
  if (first === 'docker') {
    const docker = [CURRENT_DOCKER.docker, '-H', `tcp://${HOST}:443`, '--tlsverify', '--tlscacert', job.caPath]
    return job.attempt([...docker, ...rest], { DOCKER_CUSTOM_HEADERS: `Authorization=Bearer ${token}` })
  }
  const [path = '', body] = rest.map(word => word.replace('INVITATION', invitations.get(role) ?? token))
  const version = path.includes('VERSION') ? await admin('node inspect h2 -f {{.Version.Index}}') : ''
  // Over HTTP/2, the request after one that was refused before its body arrived sometimes gets a 502 from the ingress.
  const curl = [
    'curl',
    '-sS',
    '--http1.1',
    '--fail-with-body',
    '--cacert',
    job.caPath,
    '--oauth2-bearer',
    keys.get(role) ?? token,
  ]
  return job.attempt([
    ...curl,
    '-X',
    first,
    ...(body ? ['--json', body] : []),
    ORIGIN + path.replace('VERSION', version),
  ])
}

function rolesOf({ row, roles }: Action): readonly ApiRole[] {
  return roles ?? (row === 'deployer' ? [row, 'admin'] : ROLES.slice(ROLES.indexOf(row)))
}

test("each word of the manual's table has an action, which is tried with the command line or the dashboard", () => {
  const rows = [...readFileSync('docs/guide/access.md', 'utf8').matchAll(/^\| `(\w+)` \| (.*) \|$/gm)]
  assert.deepEqual(new Set(rows.map(([, role]) => role)), new Set([...ROLES, 'deployer']))
  for (const [, role, permissions = ''] of rows) {
    let rest = permissions.replace(/\[(.*?)\]\(.*?\)/g, '$1')
    for (const { words } of ACTIONS.filter(({ row }) => row === role)) {
      assert.ok(rest.includes(words), `the row ${role} no longer says "${words}"`)
      rest = rest.replace(words, '')
    }
    assert.equal(rest.replace(/\band\b|[,; ]/g, ''), '', `the row ${role} has words without an action`)
  }
})

for (const action of ACTIONS)
  test(`${action.words}: for ${rolesOf(action).join(', ')} and no other role`, async () => {
    const { state, tries } = action
    const granted = rolesOf(action)
    const others = [...tokens.keys()].filter(role => !granted.includes(role))
    const stateNow = async (): Promise<string> => (state === undefined ? '' : admin(state))
    for (const [line, expected] of tries) {
      const before = await stateNow()
      for (const [at, { isOk, output }] of (await Promise.all(others.map(role => attempt(role, line)))).entries()) {
        const what = `${others[at]}: ${line}\n${output}`
        if (isOk) assert.ok(state === undefined && expected?.test(output) === false, what)
        else assert.match(output, /needs the role|not(hing)? found|no.such|no access|is not deployed|error: 401/i, what)
      }
      assert.equal(await stateNow(), before, `a refused role has changed something: ${line}`)
      // A change is made once, by the least role that may.
      for (const role of state === undefined ? granted : granted.slice(0, 1)) {
        const { isOk, output } = await attempt(role, line)
        assert.ok(isOk, `${role}: ${line}\n${output}`)
        const seen = state === undefined ? output : await stateNow()
        if (state !== undefined) assert.notEqual(seen, before, `${role}: ${line}`)
        if (expected !== undefined) assert.match(seen, expected, `${role}: ${line}`)
      }
    }
  })

test("an operator's changes have kept what the operator cannot see, and cannot remove it", async () => {
  assert.match(
    (await attempt('operator', 'docker service update -d --env-rm KEY bank_web')).output,
    /Nothing has changed/,
  )
  const [service] = JSON.parse(await admin('service inspect bank_web')) as Service[]
  assert.equal(JSON.stringify(service?.Spec).split(HIDDEN).length - 1, 3)
})

test("a deployer sends no files to a service with an admin's rights, but deploys an unchanged folder", async () => {
  const agent = `agent: { ${SLEEPER}, command: [sh, /jobs/run], volumes: ["./jobs:/jobs", "${lab.folder}:/host:ro"],
    deploy: { ${QUICK}, placement: { constraints: [node.hostname == h2] } } }`
  const files = { 'compose.yaml': `services: { ${agent} }`, 'jobs/run': 'exec sleep 600' }
  project.write(files)
  await admin(`up -q -f ${project.path}/compose.yaml`)
  // Another checkout has the same files, which changes only the volume's record.
  using checkout = new ProjectFolder(files)
  const variables = { SHOAL_TOKEN: tokens.get('deployer') ?? '' }
  assert.match(await job.run(0, [SHOAL, 'up', '--yes'], variables, checkout.path), /is up to date/)
  checkout.write({ 'jobs/run': 'ls /host' })
  assert.match(await job.run(1, [SHOAL, 'up', '--yes'], variables, checkout.path), /a deployer may not do this/)

  const volume = await admin(
    'service inspect shop_agent -f {{range .Spec.TaskTemplate.ContainerSpec.Mounts}}{{.Source}},{{end}}',
  )
  const path = `/shoal/volumes/${/shop_[^,]+/.exec(volume)?.[0]}`
  const { Sent } = JSON.parse((await attempt('deployer', `GET ${path}/sent?stack=shop`)).output) as { Sent: SentFiles }
  const Changes = [
    { Path: 'run', Before: { Content: Sent.Files.find(({ Path }) => Path === 'run')?.Content, Entries: 0 } },
  ]
  const changes = JSON.stringify({ Changes, Sent: { ...Sent, Serial: Sent.Serial + 1 } })
  checkout.write({ changes: await buffer(packTar(tar => tar.add({ name: CHANGES_ENTRY }, changes))) })
  const put = ['curl', '-s', '--cacert', job.caPath, '--oauth2-bearer', variables.SHOAL_TOKEN, '-T', 'changes']
  for (const route of [`${path}/sent?stack=shop`, `${path}?stack=shop`])
    assert.match(
      await job.run(0, [...put, ORIGIN + route], {}, checkout.path),
      /shop_agent reads it with an admin's rights/,
    )
  assert.equal(await admin('exec shop_agent.1 cat /jobs/run'), 'exec sleep 600')
})
