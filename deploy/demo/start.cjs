/** npm run start:docker: builds the demo's image and runs it. Any Node.js will do, since the image has its own. */
const { spawnSync } = require('child_process')

const NAME = 'shoal-demo'
const PORT = process.env.DASHBOARD_PORT || '7480'
const RUN_OPTIONS = [
  ['--rm', '--init', '--name', NAME, '--hostname', NAME],
  // The five hosts are namespaces inside the container, and run containers of their own.
  ['--privileged', '--cgroupns', 'private'],
  // For kernel modules that Docker's host has not loaded yet.
  ['--volume', '/lib/modules:/lib/modules:ro'],
  ['--publish', `127.0.0.1:${PORT}:7479`, '--env', `DASHBOARD_PORT=${PORT}`],
  ['--env', `DEMO_EXEC=${process.env.SUDO_USER ? 'sudo ' : ''}docker exec ${NAME}`],
].flat()

function fail(message) {
  console.error(message)
  process.exit(1)
}

const ask = (...args) => spawnSync('docker', args, { encoding: 'utf8' })

function run(...args) {
  const { status } = spawnSync('docker', args, { stdio: 'inherit', cwd: `${__dirname}/../..` })
  if (status !== 0) process.exit(status || 1)
}

const context = ask('context', 'inspect', '--format', '{{.Endpoints.docker.Host}}')
if (context.error) fail('This needs Docker: install it from https://docs.docker.com/get-docker/')
// After `shoal context use`, docker would start a privileged container on a production server.
const address = process.env.DOCKER_HOST || context.stdout.trim()
if (/^(ssh|tcp):\/\/(?!(localhost|127\.0\.0\.1):)/.test(address))
  fail(`docker points at ${address}, not at this computer: unset DOCKER_HOST, or run "docker context use default".`)
const running = ask('ps', '--all', '--quiet', '--filter', `name=^${NAME}$`)
if (running.status !== 0) fail(`${running.stderr}Start Docker, or use sudo if it needs root.`)
if (running.stdout !== '') fail(`The demo exists already. To start again, first run: docker rm --force ${NAME}`)

run('build', '--tag', NAME, '--file', 'deploy/demo/Dockerfile', '.')
// Ctrl-C reaches docker too, which ends the container. This process waits for that.
process.on('SIGINT', () => {})
run('run', ...RUN_OPTIONS, NAME)
