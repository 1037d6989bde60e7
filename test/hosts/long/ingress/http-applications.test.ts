/** Servers and clients from Debian's packages on both sides of the HTTP ingress, over HTTPS with its defaults. */
import assert from 'node:assert/strict'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, describe, test } from 'node:test'
import { sha256Hex } from '../../../../src/system/sha256.ts'
import { certificatePair } from '../../../support/certificate-pair.ts'
import { IngressWorld } from '../../../support/ingress-world.ts'
import { run } from '../../../support/lab.ts'
import { eventually } from '../../../support/until.ts'

const SOON_MS = 60_000
const STEP_MS = 600_000
const ADDRESSES = {
  'registry.test': '127.0.1.1',
  'git.test': '127.0.1.2',
  'dav.test': '127.0.1.3',
  'busy.test': '127.0.1.4',
  'backlog.test': '127.0.1.5',
}
type Host = keyof typeof ADDRESSES
const BUSY_SECONDS = 12
/** Flags of curl before a file: a PUT, a POST, and both kinds in chunks. */
const UPLOADS = ['-H Expect: -T ', '--data-binary @', '-H Expect: -T - <', '-X POST -T - <']
/** Notes each request as it begins, and answers with the digest of its body. */
const WSGI_APPLICATION = `
import hashlib, os, time
def application(request, start):
    with open(os.environ['LOG'], 'a') as log: print(request['PATH_INFO'], file=log)
    if request['PATH_INFO'] == '/slow': time.sleep(${BUSY_SECONDS})
    digest = hashlib.sha256(request['wsgi.input'].read()).hexdigest()
    start('200 OK', [('Content-Type', 'text/plain')])
    return [digest.encode()]
`

let world: IngressWorld
let gitServer: Promise<void> | undefined
const path = (name: string): string => join(world.folder, name)

before(async () => {
  world = await IngressWorld.start('shoalhttpapps')
  const hosts = Object.keys(ADDRESSES) as Host[]
  const certificates = Object.fromEntries(hosts.map(host => [host, certificatePair(host)]))
  mkdirSync(path('trusted'))
  const trusted = Object.values(certificates).map(pem => pem.slice(pem.indexOf('-----BEGIN CERTIFICATE')))
  writeFileSync(path('trusted/ca.crt'), trusted.join(''))
  writeFileSync(path('hosts'), `127.0.0.1 localhost ${hosts.join(' ')}\n`)
  await world.serve(Object.fromEntries(hosts.map(host => [host, [ADDRESSES[host]]])), certificates)
  // Apache's workers are not root.
  await sh('chmod 755 .')
  // The first is as in the sandbox of the ingress network. With SYN cookies, Linux resets uploads that overflow a
  // listen queue, also without a proxy.
  await sh('sysctl -qw net.ipv4.tcp_retries2=3 net.ipv4.tcp_syncookies=0')
})
after(async () => {
  await world[Symbol.asyncDispose]()
})

/** Runs a script in the world's folder, as a client that finds the hosts and trusts their certificates. */
async function sh(script: string): Promise<string> {
  const trusted = path('trusted/ca.crt')
  const env = {
    HOME: world.folder,
    SSL_CERT_FILE: trusted,
    CURL_CA_BUNDLE: trusted,
    GIT_SSL_CAINFO: trusted,
    no_proxy: '*',
    NO_PROXY: '*',
  }
  const whole = `cd; mount --bind hosts /etc/hosts\n${script}`
  const command = ['netns', 'exec', world.name, 'bash', '-ec', `set -o pipefail; ${whole}`]
  const { status, stdout, stderr } = await run('ip', command, { env, timeoutMs: STEP_MS })
  assert.equal(status, 0, `${script}\n${stdout.slice(-3_000)}${stderr.slice(-3_000)}`)
  return stdout.trim()
}

/** Starts the task of a host. Its PID namespace ends its workers with it. */
async function start(host: Host, ...command: readonly string[]): Promise<void> {
  world.spawn('unshare', '--pid', '--fork', '--kill-child', ...command).stdout.resume()
  await eventually(`${host} listens`, SOON_MS, () => sh(`ss -Hltn src ${ADDRESSES[host]}:8080 | grep -q .`))
}

async function startApache(host: Host, modules: string, settings: string): Promise<void> {
  const load = (name: string): string => `LoadModule ${name}_module /usr/lib/apache2/modules/mod_${name}.so`
  await sh(`install -d -o nobody ${host} ${host}/files`)
  const config = `${`mpm_prefork authz_core ${modules}`.split(' ').map(load).join('\n')}
    ServerName https://${host}:443
    UseCanonicalName On
    Listen ${ADDRESSES[host]}:8080
    User nobody
    Group nogroup
    PidFile apache.pid
    ErrorLog error.log
    DocumentRoot files
    ${settings}\n`
  writeFileSync(path(`${host}/apache.conf`), config)
  await start(host, 'apache2', '-DFOREGROUND', '-d', path(host), '-f', 'apache.conf')
}

/** A command that prints bytes which cannot be compressed. */
const noise = (bytes: number): string =>
  `head -c ${bytes} /dev/zero | openssl enc -aes-128-ctr -K $RANDOM -iv 0 2>/dev/null`

describe('behind the ingress', { concurrency: true }, () => {
  test('a registry takes a layer of 1 GB from skopeo, and gives the same back', async () => {
    const storage = { filesystem: { rootdirectory: path('registry') } }
    const http = { addr: `${ADDRESSES['registry.test']}:8080`, secret: 'test' }
    writeFileSync(path('registry.yml'), JSON.stringify({ version: '0.1', log: { level: 'error' }, storage, http }))
    // It logs each question about a blob that it lacks as an error.
    await start('registry.test', 'sh', '-c', 'exec docker-registry serve "$0" 2>"$0.log"', path('registry.yml'))
    const [digest, size] = (
      await sh(`mkdir image; ${noise(2 ** 30)} >noise
        tar -c --remove-files noise | tee layer | openssl sha256 -r | cut -c-64
        stat -c %s layer`)
    ).split('\n')
    const config = JSON.stringify({
      os: 'linux',
      architecture: 'amd64',
      rootfs: { type: 'layers', diff_ids: [`sha256:${digest}`] },
    })
    const manifest = {
      schemaVersion: 2,
      mediaType: 'application/vnd.oci.image.manifest.v1+json',
      config: {
        mediaType: 'application/vnd.oci.image.config.v1+json',
        digest: `sha256:${sha256Hex(config)}`,
        size: config.length,
      },
      layers: [{ mediaType: 'application/vnd.oci.image.layer.v1.tar', digest: `sha256:${digest}`, size: Number(size) }],
    }
    writeFileSync(path(`image/${sha256Hex(config)}`), config)
    writeFileSync(path('image/manifest.json'), JSON.stringify(manifest))
    const copy = 'skopeo --insecure-policy copy -q --preserve-digests'
    const pulled = await sh(`mv layer image/${digest}
      ${copy} --dest-cert-dir trusted dir:image docker://registry.test/large:1
      rm -r image
      ${copy} --src-cert-dir trusted docker://registry.test/large:1 dir:pulled
      openssl sha256 -r pulled/${digest} | cut -c-64`)
    assert.equal(pulled, digest)
  })

  for (const version of ['HTTP/1.1', 'HTTP/2'])
    test(`git pushes a pack of 60 MB in chunks and clones it, over ${version}`, async () => {
      await (gitServer ??= startGit())
      const name = version.replace(/\W/g, '')
      const git = `git -c http.version=${version} -c core.compression=0 -c user.name=A -c user.email=a@git.test`
      const [pushed, cloned] = (
        await sh(`git init -q --bare -b main git.test/files/${name}; chown -R nobody git.test/files/${name}
          git init -q -b main ${name}; cd ${name}; ${noise(60_000_000)} >large
          ${git} add large; ${git} commit -qm large
          GIT_TRACE_CURL=$PWD.trace GIT_TRACE_CURL_NO_DATA=1 ${git} push -q https://git.test/${name} main
          ${git} clone -q https://git.test/${name} clone; cmp large clone/large
          git rev-parse HEAD; git -C clone rev-parse HEAD`)
      ).split('\n')
      assert.equal(cloned, pushed)
      const trace = readFileSync(path(`${name}.trace`), 'utf8')
      assert.ok(trace.includes(`Recv header: ${version} 200`), trace)
      if (version === 'HTTP/1.1') assert.match(trace, /Transfer-Encoding: chunked/)
    })

  test("Apache's WebDAV passes the litmus suite, and rclone copies, moves and reads files with odd names", async () => {
    const settings = `DavLockDB ${path('dav.test/locks')}\n<Location />\nDav On\n</Location>`
    await startApache('dav.test', 'dav dav_fs', settings)
    const summaries =
      (await sh('mkdir litmus; cd litmus; litmus https://dav.test/')).match(/of \d+ tests run: .*/g) ?? []
    assert.equal(summaries.filter(line => line.includes(' 0 failed')).length, 5, summaries.join('\n'))
    mkdirSync(path('mine/a folder'), { recursive: true })
    const names = ['größe.txt', '100%.txt', 'a+b c.txt', 'a#b?c', 'a;b=c&d', '%41%2e', '..a', 'a\\b', '~$x', '日本語']
    for (const name of names) writeFileSync(path(`mine/a folder/${name}`), name)
    const rclone = 'rclone -q --config /dev/null --retries 1 --low-level-retries 1 --webdav-url https://dav.test/'
    await sh(`${noise(50_000_000)} >mine/large
      ${rclone} copy mine :webdav:first; ${rclone} move :webdav:first :webdav:second; ${rclone} copy :webdav:second back
      diff -r mine dav.test/files/second; diff -r mine back`)
  })

  // A backlog of 1 holds two connections. Linux repeats those outside it at the same, ever longer intervals, so more
  // than two of them would meet the connect timeout.
  for (const [host, backlog, count] of [
    ['busy.test', 2_048, 8],
    ['backlog.test', 1, 4],
  ] as const)
    test(`uploads and GETs wait ${BUSY_SECONDS} s for gunicorn's only worker and a backlog of ${backlog}`, async () => {
      mkdirSync(path(host))
      writeFileSync(path(`${host}/app.py`), WSGI_APPLICATION)
      const log = path(`${host}/requests`)
      const flags = `--workers 1 --backlog ${backlog} --timeout 0 --log-level error --bind ${ADDRESSES[host]}:8080`
      await start(host, 'gunicorn', ...flags.split(' '), '--chdir', path(host), '--env', `LOG=${log}`, 'app')
      const digest = await sh(`${noise(20_000_000)} | tee ${host}/upload | sha256sum | cut -c-64`)
      const curl = (name: string, how: string): Promise<string> =>
        sh(`curl -sS --fail-with-body ${how} https://${host}/${name}`)
      const hasArrived = (name: string): boolean => readFileSync(log, 'utf8').includes(name)
      const slow = curl('slow', '')
      await eventually('the worker is busy', SOON_MS, async () => hasArrived('slow') || undefined)
      const requests = ['--http1.1', '--http2', '--http2', '--http1.1']
        .flatMap((version, at) => [
          { name: `get${at}`, how: version, expected: sha256Hex('') },
          { name: `upload${at}`, how: `${version} ${UPLOADS[at]}${host}/upload`, expected: digest },
        ])
        .slice(0, count)
      const answers: Promise<string>[] = []
      for (const { name, how } of requests) {
        if (answers.push(curl(name, how).catch(String)) > 2) continue
        const queued = async (): Promise<number> =>
          Number(await sh(`ss -Hltn src ${ADDRESSES[host]}:8080 | awk '{ print $2 }'`))
        await eventually(
          'it is queued',
          SOON_MS,
          async () => hasArrived(name) || (await queued()) >= answers.length || undefined,
        )
      }
      assert.deepEqual(await Promise.all([slow, ...answers]), [
        sha256Hex(''),
        ...requests.map(({ expected }) => expected),
      ])
      const arrived = readFileSync(log, 'utf8').trim().split('\n')
      assert.deepEqual(arrived.sort(), ['/slow', ...requests.map(({ name }) => `/${name}`)].sort())
    })
})

async function startGit(): Promise<void> {
  const settings = `SetEnv GIT_PROJECT_ROOT ${path('git.test/files')}
    SetEnv GIT_HTTP_EXPORT_ALL 1
    SetEnv REMOTE_USER test
    ScriptAlias / /usr/lib/git-core/git-http-backend/`
  await startApache('git.test', 'alias cgi env', settings)
}
