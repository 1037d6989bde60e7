/** A host whose only way out is tinyproxy, and whose servers have private authorities that it learns of only later. */
import assert from 'node:assert/strict'
import { spawn, type ChildProcess } from 'node:child_process'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { AcmeServer } from '../../../support/acme-server.ts'
import { startLabS3 } from '../../../support/backup-targets.ts'
import { certificatePair } from '../../../support/certificate-pair.ts'
import { listener, WebReceiver } from '../../../support/channel-servers.ts'
import { dispose } from '../../../support/dispose.ts'
import { GitServer } from '../../../support/git-server.ts'
import { LabProject, SLEEPER } from '../../../support/lab-project.ts'
import { routeFlags } from '../../../support/lab-visitors.ts'
import { Lab } from '../../../support/lab.ts'
import { onHost, outside, serveOn, shell, WAIT_MS } from '../../../support/network-lab.ts'
import { eventually } from '../../../support/until.ts'
import { DebianRegistry } from '../../../support/debian-registry.ts'
import { HOST, Job, ORIGIN, SHOAL } from './tokens/job.ts'
import { CLIENT, OidcProvider } from './tokens/provider.ts'

const PROXY = 'http://user:p%2Ds@10.99.0.254:3128'
const IMAGE = '10.99.0.2:5000/app:1'
const provider = new OidcProvider()
let lab: Lab
let app: LabProject
let acme: AcmeServer
let git: GitServer
let registry: DebianRegistry
let proxy: ChildProcess | undefined

const file = (name: string): string => join(lab.folder, name)
const passed = (target: string): void => assert(readFileSync(file('proxy.log'), 'utf8').includes(target), target)

before(async () => {
  lab = await Lab.up('shoalproxied', 0, { idleHosts: 2, images: false })
  app = new LabProject(lab, 'app')
  ;[acme, git, registry] = await Promise.all([
    AcmeServer.create(),
    GitServer.start(lab),
    DebianRegistry.start(lab, 2, { address: '10.99.0.2', port: 5000, tls: true }),
  ])
  await Promise.all([acme.start(lab, 1), provider.start(lab)])
  writeFileSync(
    file('proxy.conf'),
    `Port 3128\nListen 10.99.0.254\nBasicAuth user p-s\nLogFile "${file('proxy.log')}"\n`,
  )
  writeFileSync(file('proxy.hosts'), `10.99.0.1 ${HOST}\n`)
  const start = 'mount --bind "$0.hosts" /etc/hosts && exec timeout 900 tinyproxy -d -c "$0.conf"'
  proxy = spawn('env', [...outside(lab), 'sh', '-c', start, file('proxy')], { stdio: 'ignore' })
  const rule = 'oifname eth0 ct state new tcp dport != 3128 reject with icmp type admin-prohibited'
  await shell(onHost(lab, 1), `nft 'table ip wall { chain c { type filter hook output priority 0; ${rule}; }; }'`)
  mkdirSync(file('certs'))
  writeFileSync(file('certs/ca-certificates.crt'), certificatePair('other.test'))
  assert.equal((await lab.lab('exec', '1', 'mount', '--bind', file('certs'), '/etc/ssl/certs')).status, 0)
  await lab.start(1, '--http-proxy', PROXY)
  await Promise.all([lab.importBusybox([1]), lab.form(1, 1)])
})
after(async () => {
  proxy?.kill()
  provider[Symbol.dispose]()
  await dispose(acme, git, registry, lab)
})

test('a certificate is ordered once its authority is trusted, without a restart', async () => {
  await app.run(`swarm update --http-ingress true --acme-directory ${acme.directory}`)
  await serveOn(lab, 1, 'web', routeFlags('web.example.com', 'tls=auto'))
  const secret = await eventually(
    'the refusal',
    WAIT_MS,
    async () => {
      const { stdout } = await lab.shoal(1, 'ingress', 'check')
      return /trust[^]*secret rm (\S+)/.exec(stdout)?.[1] ?? assert.fail(stdout)
    },
    1_000,
  )
  const roots = [
    acme.environment['SSL_CERT_FILE'] ?? '',
    git.authority,
    provider.caPath,
    join(registry.folder, 'ca.crt'),
  ]
  writeFileSync(file('certs/ca-certificates.crt'), roots.map(path => readFileSync(path, 'utf8')).join(''))
  await app.run(`secret rm ${secret}`)
  await eventually('the certificate', WAIT_MS, () => app.run('ingress check'), 1_000)
  await eventually('HTTPS', WAIT_MS, () =>
    shell(
      outside(lab),
      `curl -fs --cacert ${acme.rootPath} --resolve web.example.com:443:10.99.0.1 https://web.example.com`,
    ),
  )
  passed('CONNECT 10.99.0.254:14000')
})

test('a push, a pull and a build', async () => {
  await using files = new WebReceiver(await listener(lab))
  app.save(`FROM ${IMAGE}\nADD http://${files.place}/file /file\n`, 'Dockerfile')
  for (const words of [
    `tag busybox ${IMAGE}`,
    `push ${IMAGE}`,
    `rmi ${IMAGE}`,
    `pull ${IMAGE}`,
    `rmi ${IMAGE}`,
    'build .',
  ])
    await app.run(words)
  for (const target of ['CONNECT 10.99.0.2:5000', files.place]) passed(target)
})

test('an alert, and logs over OTLP', async () => {
  await using receiver = new WebReceiver(await listener(lab))
  await app.run(`alert add hook http://${receiver.place}/hook`)
  await app.run('alert test hook')
  await app.run(`run --log-driver otlp --log-opt otlp-endpoint=http://${receiver.place} busybox echo line`)
  await eventually('the line', WAIT_MS, async () => receiver.received[1])
  for (const path of ['hook', 'v1/logs']) passed(`${receiver.place}/${path}`)
})

test('a followed stack, which stays on its branch when another becomes the default, and its backup', async () => {
  const repository = git.create('ops')
  const stack = (hostname: string) => ({
    'compose.yaml': JSON.stringify({
      services: { db: { ...SLEEPER, hostname, volumes: ['data:/d'] } },
      volumes: { data: {} },
    }),
  })
  repository.push('First', stack('reviewed'))
  app.save(git.password, 'password')
  await shell(
    onHost(lab, 1),
    `${SHOAL} -H unix://${lab.socket(1)} stack follow -u deploy --password-stdin shop ${repository.https} ` +
      `<${app.folder}/password`,
  )
  await app.run('stack sync --wait shop')
  repository.git('checkout', '-qb', 'other')
  repository.push('Second', stack('unreviewed'))
  repository.git('-C', `${repository.clone}.git`, 'symbolic-ref', 'HEAD', 'refs/heads/other')
  await app.run('stack sync --wait shop')
  assert.equal(await app.run('exec shop_db.1 hostname'), 'reviewed')
  using s3 = await startLabS3(lab)
  app.save(s3.settings, 'backups.env')
  assert.match(await app.run('backup enable backups.env'), /1 volume/)
  for (const target of ['10.99.0.254:8443', '10.99.0.254:9000']) passed(target)
})

test('sign-on, and the command line with tokens that are revoked with their creator', async () => {
  const job = await Job.at(lab, 1)
  app.save(CLIENT.secret, 'secret')
  await app.run(
    `sso set --issuer ${provider.issuer} --client-id ${CLIENT.id} --client-secret-file secret --scope ` +
      `groups --group ops=admin`,
  )
  const browser = [
    'curl',
    '-skL',
    '-b',
    '',
    '-o',
    '/dev/null',
    '-w',
    '%{url_effective}',
    `${ORIGIN}/shoal/public/sso/start`,
  ]
  assert.match(await job.run(0, browser), /\/#\S{50}/)
  passed(new URL(provider.issuer).host)
  const [SHOAL_TOKEN = ''] = /^\w{60,}$/m.exec(await app.run('token create --role admin first')) ?? []
  // Only the proxy knows the name from now on.
  writeFileSync(file('hosts'), '')
  assert.match(
    await job.run(1, [SHOAL, 'ps'], { SHOAL_TOKEN, HTTPS_PROXY: 'http://10.99.0.254:3128' }),
    /the proxy answers 407/,
  )
  const run = (...words: readonly string[]): Promise<string> =>
    job.run(0, [SHOAL, ...words], { SHOAL_TOKEN, HTTPS_PROXY: PROXY })
  assert.match(await run('service', 'ls'), / web /)
  const [second = ''] = /^\w{60,}$/m.exec(await run('token', 'create', '--role', 'admin', 'second')) ?? []
  const asSecond = (...words: readonly string[]): Promise<string> =>
    job.run(0, [SHOAL, ...words], { SHOAL_TOKEN: second, HTTPS_PROXY: PROXY })
  await asSecond('token', 'rm', 'first')
  await asSecond('token', 'create', '--role', 'admin', 'third')
  assert.match(await app.run('token rm second'), /also revoked .*third/)
})
