/**
 * The command line on Windows, as Wine has it, against a lab: the npm package with node.exe, and shoal.exe. The tests
 * build on each other.
 */
import assert from 'node:assert/strict'
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { CliPackages } from '../../../support/cli-packages.ts'
import { dispose } from '../../../support/dispose.ts'
import { CURL, Lab, type Output } from '../../../support/lab.ts'
import { eventually } from '../../../support/until.ts'
import { NODE, whyNoWine, Wine, type WindowsOptions } from '../../../support/windows/wine.ts'

const ADDRESS = 'tcp://10.99.0.1:2375'
const APP = 'C:\\work\\my äpp'
const NPM = [NODE, '--no-warnings', '--', 'C:\\npm\\lib\\node_modules\\shoal-cli\\bin\\shoal.cjs']
const EXE = ['C:\\tools\\shoal.exe']
const WAIT_MS = 120_000

const options = { skip: whyNoWine() }
let lab: Lab
let wine: Wine
let commands = 0
before(async () => {
  if (options.skip !== false) return
  lab = await Lab.up('shoalwin', 1, { flags: ['-H', ADDRESS, '--tls=false'] })
  wine = await Wine.up(join(lab.folder, 'wine'), `${lab.name}-lan`)
  const packages = await CliPackages.bundle(join(lab.folder, 'build'))
  await packages.install(wine.path('C:\\npm'))
  wine.write('C:\\tools\\shoal.exe', readFileSync(await packages.make('exe')))
  write('docker\\Dockerfile', 'FROM busybox', 'COPY . /app', 'USER 1000', 'CMD ["/app/scripts/start.sh"]')
  write('.dockerignore', '# secrets', '**\\*.key', 'bin\\Debug', '\\out')
  wine.write(`${APP}\\scripts\\start.sh`, '#!/bin/sh\necho started\n')
  for (const path of ['grüße.txt', 'scripts\\a.key', 'bin\\Debug\\x', 'bin\\kept', 'out\\old']) write(path, 'text')
})
after(async () => {
  await dispose(wine, lab)
})

/** A text file of the project, with the line ends of Windows. */
function write(path: string, ...lines: readonly string[]): void {
  wine.write(`${APP}\\${path}`, lines.map(line => `${line}\r\n`).join(''))
}
type Options = WindowsOptions & { readonly program?: readonly string[] }
/** @param line words between blanks; with double quotes around those that have some */
async function shoal(line: string, { program = NPM, ...rest }: Options = {}): Promise<Output> {
  commands++
  const words = [...line.matchAll(/"([^"]*)"|\S+/g)].map(([word, quoted]) => quoted ?? word)
  return wine.run([...program, ...words], { folder: APP, ...rest })
}
async function ok(line: string, given?: Options): Promise<string> {
  const { status, stdout, stderr } = await shoal(line, given)
  assert.equal(status, 0, `${line}: ${stdout}${stderr}`)
  return stdout.trim()
}
async function refusal(line: string, given?: Options): Promise<string> {
  const { status, stdout, stderr } = await shoal(line, given)
  assert.notEqual(status, 0, `${line}: ${stdout}${stderr}`)
  return stderr
}

test('hints are those for Windows, and commands that need Linux say so', options, async () => {
  assert.match(await refusal('ps'), /^No daemon is selected\. Shoal's daemon runs on Linux/)
  for (const line of ['daemon --validate', 'demo', 'swarm recover --show x'])
    assert.match(await refusal(line), /needs Linux/)
  write('key.pub', 'ssh-ed25519 AAAA')
  assert.match(await refusal('machine add --driver local --ssh-key key.pub m1'), /needs Linux/)
  assert.match(await refusal('machine add root@10.99.0.1'), /cannot run ssh .*"OpenSSH Client"/)
})

test("a context in the user's profile selects the daemon", options, async () => {
  await ok(`context create lab --docker host=${ADDRESS}`)
  await ok('context use lab')
  assert.match(wine.read('C:\\users\\root\\.docker\\config.json'), /"currentContext": "lab"/)
  assert.equal(await ok('version --format "{{.Client.Os}} {{.Server.Os}}"'), 'windows linux')
  await ok('swarm init --advertise-addr 10.99.0.1')
  assert.equal(await ok('node ls --format {{.Hostname}}'), 'h1')
})

for (const [builder, DOCKER_BUILDKIT] of Object.entries({ BuildKit: '1', 'the classic builder': '0' }))
  test(`an image of ${builder} runs its script as any user, and lacks what is ignored`, options, async () => {
    const environment = { DOCKER_BUILDKIT }
    await ok('build -t app -f docker\\Dockerfile .\\', { environment })
    assert.equal(await ok('run --rm app'), 'started')
    const files = await ok('run --rm -w /app app sh -c "stat -c %a:%n bin bin/* scripts/* gr* out 2>&-; true"')
    assert.deepEqual(files.split('\n'), ['755:bin', '755:bin/kept', '755:scripts/start.sh', '755:grüße.txt'])
    wine.write('D:\\other\\Dockerfile', 'FROM busybox\r\nCOPY scripts/*.sh /\r\nRUN /start.sh \\\r\n  >/said\r\n')
    await ok(`build -t other -f D:\\other\\Dockerfile "${APP}"`, { environment })
    assert.equal(await ok('run --rm other cat /said'), 'started')
  })

test('a build takes secrets and contexts from Windows, and writes its results there', options, async () => {
  write(
    'docker\\files',
    'FROM busybox AS made',
    'RUN --mount=type=secret,id=key mkdir -p /o/a && cp /run/secrets/key /o/a && ln -s a/key /o/link',
    'RUN mkdir /bad && touch "/bad/..\\\\escaped"',
    'FROM scratch AS bad',
    'COPY --from=made /bad /',
    'FROM scratch',
    'COPY --from=made /o /',
    'COPY --from=more Dockerfile /',
  )
  const build = 'build -f docker\\files --secret id=key,src=scripts\\a.key --build-context more=D:\\other'
  const { status, stderr } = await shoal(`${build} -o D:\\result\\new .`)
  assert.equal(status, 0, stderr)
  assert.match(stderr, /skipped .*link: Windows makes symbolic links only in Developer Mode/)
  assert.equal(wine.read('D:\\result\\new\\a\\key'), 'text\r\n')
  await ok(`${build} -o type=oci,tar=false,dest=D:\\layout .`)
  assert.deepEqual(readdirSync(wine.path('D:\\layout')).sort(), ['blobs', 'index.json', 'oci-layout'])
  assert.match(await refusal(`${build} --target bad -o D:\\result\\new .`), /Windows cannot have a file named/)
  assert.deepEqual(readdirSync(wine.path('D:\\result')), ['new'])
  for (const outside of ['..\\beside', 'D:\\result', 'Q:\\none'])
    assert.match(await refusal(`build -o type=local,mode=delete,dest=${outside} .`), /not below this folder/)
  assert.match(await refusal(`${build} --ssh default=scripts\\a.key .`), /on Windows, load the key with ssh-add/)
})

test('cp reads drive letters and backslashes, and no name leaves the target', options, async () => {
  await ok('run -d --name box busybox sleep 1000')
  await ok(`cp "${APP}\\scripts" box:/copied`)
  assert.equal(await ok('exec -u 1000 box /copied/start.sh'), 'started')
  await ok('cp .\\bin\\. box:/copied')
  await ok('cp box:/copied out\\new')
  assert.deepEqual(readdirSync(wine.path(`${APP}\\out\\new`)).sort(), ['Debug', 'a.key', 'kept', 'start.sh'])
  await ok('cp box:/copied/kept D:\\')
  await ok('cp box:/copied/Debug/. D:/')
  assert.deepEqual([wine.read('D:\\kept'), wine.read('D:\\x')], ['text\r\n', 'text\r\n'])
  assert.match(await refusal('cp box:/copied/kept missing\\'), /there is no folder/)
  await lab.ok(1, 'exec', 'box', 'sh', '-c', String.raw`mkdir /bad /links; touch '/bad/..\escaped'; ln -s x /links/y`)
  assert.match(await refusal('cp box:/bad out\\new'), /Windows cannot have a file named/)
  assert.deepEqual(readdirSync(wine.path(`${APP}\\out`)).sort(), ['new', 'old'])
  assert.equal(existsSync(wine.path(`${APP}\\out\\new\\escaped`)), false)
  assert.match((await shoal('cp box:/links out')).stderr, /^skipped .*y: Windows makes symbolic links only/)
})

test(
  'backslashes separate the folders of a container too, and no file replaces its twin in case',
  options,
  async () => {
    await ok('cp bin\\kept box:\\tmp\\other')
    assert.equal(await ok('exec box cat /tmp/other'), 'text')
    await ok('cp box:\\tmp\\other D:\\back')
    assert.equal(wine.read('D:\\back'), 'text\r\n')
    await lab.ok(1, 'exec', 'box', 'sh', '-c', 'mkdir /case; touch /case/README /case/readme')
    assert.match(await refusal('cp box:/case D:\\case'), /would be one file on this computer/)
    write('docker\\case', 'FROM scratch', 'COPY bin/kept /README', 'COPY bin/kept /readme')
    assert.match(await refusal('build -f docker\\case -o D:\\cases .'), /would be one file on this computer/)
  },
)

test('files that PowerShell saved as UTF-16 are read, or get a warning where they are passed on', options, async () => {
  const utf16 = (text: string): Buffer => Buffer.from(`\uFEFF${text}\r\n`, 'utf16le')
  wine.write('C:\\users\\root\\.docker\\config.json', utf16('{ "currentContext": "lab" }'))
  wine.write(`${APP}\\password.txt`, utf16('secret'))
  assert.match((await shoal('secret create password password.txt')).stderr, /^WARNING: the file is saved as UTF-16/)
  assert.equal(await ok('secret ls --format {{.Name}}'), 'password')
  write('secret.yaml', 'services: { a: { image: app, secrets: [b] } }', 'secrets: { b: { file: password.txt } }')
  const { stderr } = await shoal('stack plan --resolve-image never -c secret.yaml other')
  assert.match(stderr, /secret\.yaml:2:\d+: secrets\.b: the file is saved as UTF-16/)
})

test('folders of Windows are refused as mounts before anything is made', options, async () => {
  write('mounts.yaml', 'services:', '  web:', '    image: app', '    volumes: [./bin:/conf]')
  for (const line of [
    'run -v .\\bin:/conf busybox',
    'run -v D:\\other:/conf:ro busybox',
    'service create -d --mount type=bind,src=.\\bin,dst=/conf busybox',
    'stack deploy -c mounts.yaml bad',
  ])
    assert.match(await refusal(line), /[CD]:\\.*(bin|other) is a path of Windows, which no node has/)
  assert.match(await ok('run --rm -v /etc:/host:ro busybox ls /host'), /passwd/)
})

test('a stack is built and deployed from files with the line ends of Windows', options, async () => {
  write('conf\\web.env', 'GREETING=hello', 'NAME=you')
  write('.env', 'PORT=8080')
  wine.write('C:\\users\\root\\page.txt', 'from home')
  write(
    'deploy\\stack.yaml',
    'services:',
    '  web:',
    '    image: web:1',
    '    build: { context: ..\\, dockerfile: docker\\Dockerfile }',
    '    command: [sh, -c, "echo $$GREETING $$NAME $$(cat /page) >/tmp/index.html; exec httpd -f -p 8000 -h /tmp"]',
    '    env_file: ..\\conf\\web.env',
    '    configs: [page]',
    '    stop_signal: SIGKILL',
    '    ports: ["${PORT}:8000"]',
    'configs:',
    '  page: { file: ~\\page.txt }',
  )
  await ok('stack deploy --build --detach=false --resolve-image never --env-file .env -c deploy\\stack.yaml site')
  assert.equal(await eventually('the page', WAIT_MS, async () => lab.fetch(1, 8080)), 'hello you from home')
  assert.equal(await ok('stack ls --format {{.Name}}'), 'site')
  assert.equal(await ok('run --rm --env-file conf\\web.env busybox sh -c "echo $GREETING."'), 'hello.')
  await ok('stack rm site')
})

test('archives and backups are written to Windows and read from there', options, async () => {
  await ok('save -o D:\\app.tar app')
  assert.match(await ok('load -i D:\\app.tar'), /Loaded image: app/)
  assert.match(await ok('machine push --to lab other'), /is stored on/)
  write('passphrase.txt', 'a long passphrase for a test')
  await ok('swarm backup --passphrase-file passphrase.txt D:\\swarm.backup')
  await ok('swarm verify --passphrase-file passphrase.txt D:\\swarm.backup')
})

test('npipe:// reaches a daemon, and an engine that is not Shoal is named', options, async () => {
  const pipes = wine.start([
    NODE,
    '-e',
    String.raw`const net = require('net')
    const version = '{"Platform":{"Name":"Docker Desktop"}}'
    const quiet = stream => stream.on('error', () => {})
    net.createServer(pipe => quiet(pipe).pipe(quiet(net.connect(2375, '10.99.0.1'))).pipe(pipe))
      .listen('\\\\.\\pipe\\lab')
    require('http').createServer(({ url }, answer) =>
      url.endsWith('/version') ? answer.end(version) : answer.writeHead(404).end('{"message":"page not found"}'))
      .listen('\\\\.\\pipe\\desktop', () => console.log('listening'))`,
  ])
  try {
    await eventually('the pipes', WAIT_MS, async () => pipes.stdout() || undefined)
    assert.equal(await ok('-H npipe:////./pipe/lab run --rm app'), 'started')
    await ok('-H npipe:////./pipe/lab build -f docker\\Dockerfile .')
    await ok('context create desktop-linux --docker host=npipe:////./pipe/desktop')
    assert.match(await refusal('-c desktop-linux network doctor'), /"desktop-linux" is Docker Desktop, not Shoal/)
    assert.match(await refusal('-H npipe:////./pipe/none ps'), /Cannot connect to npipe:\/\/\/\/\.\/pipe\/none/)
  } finally {
    pipes.kill()
  }
})

for (const [name, program] of Object.entries({ 'the npm package': NPM, 'shoal.exe': EXE }))
  test(`${name} serves the dashboard`, options, async () => {
    const dashboard = wine.start([...program, 'dashboard', '--no-browser', '--port', '0'])
    try {
      const link = await eventually('the link', WAIT_MS, async () => /^http\S+(?=\n)/.exec(dashboard.stdout())?.[0])
      for (const file of ['index.html', 'app.js']) {
        const { stdout } = await lab.lab('client', ...CURL, new URL(file, link).href)
        assert.equal(stdout, readFileSync(join('dist/dashboard/page', file), 'utf8'))
      }
    } finally {
      dashboard.kill()
    }
  })

test('shoal.exe has the packages for YAML, builds and archives inside', options, async t => {
  const exe = { program: EXE }
  assert.match(await ok('stack config --env-file .env -c deploy\\stack.yaml', exe), /GREETING: hello$/m)
  await ok('build -t from-exe -f docker\\Dockerfile .', exe)
  assert.equal(await ok('run --rm from-exe', exe), 'started')
  await ok('cp box:/copied/kept D:\\from-exe', exe)
  assert.equal(await ok('exec -i box wc -c', { ...exe, input: 'a\r\n' }), '3')
  assert.equal((await shoal('run --rm busybox sh -c "exit 7"', exe)).status, 7)
  write('node.env', 'NODE_OPTIONS=--require ./tracing.js')
  assert.match(await ok('run --rm --env-file node.env busybox env', exe), /^NODE_OPTIONS=--require/m)
  t.diagnostic(`${commands} commands`)
})
