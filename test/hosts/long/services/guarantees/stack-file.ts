/** The stack of a run: a web service, and PostgreSQL on a volume with a copy. */
import type { Task } from '../../../../../src/api/engine/swarm-json.ts'
import type { Mistake, Release } from './story.ts'

export const STACK = 'shop'
export const WEB = `${STACK}_web`
export const DATABASE = `${STACK}_db`
export const VOLUME = `${STACK}_data`
export const WEB_PORT = 8080
export const DATABASE_PORT = 5432

/** A bad version never passes its health check: one that crashed while it served would fail requests by itself. */
const SERVER = `case $$VERSION in
  crashing-*) sleep 1; exit 3 ;;
  unhealthy-*) exec sleep 100000 ;;
esac
echo "$$VERSION $$(cat /run/secrets/token)" >/www/index.html
exec httpd -f -p 80 -h /www`

export const isGood = (version: string): boolean => version.startsWith('good-')

/** Nothing listens on port 1 of a host. */
export const imageOf = (version: string): string =>
  version.startsWith('unpullable-') ? '127.0.0.1:1/missing:1' : 'busybox'

export function versionOf(spec: Task['Spec']): string {
  return spec?.ContainerSpec?.Env?.find(each => each.startsWith('VERSION='))?.slice('VERSION='.length) ?? ''
}

/** Both services of a stack file carry these labels, which tell from which file a spec is. */
export const labelsOf = ({ version, secret }: Release): Readonly<Record<string, string>> => ({ version, secret })

interface FileOptions {
  /** Holds the release's secret. */
  readonly secretFile: string
  readonly hasFailover: boolean
  readonly mistake: Mistake | undefined
}

export function stackFile(release: Release, { secretFile, hasFailover, mistake }: FileOptions): object {
  const rival = { image: 'busybox', command: 'sleep 100000', ports: [`${WEB_PORT}:80`] }
  return {
    version: '3.13',
    services: {
      web: webService(release),
      db: databaseService(release, mistake === 'second-writer' ? 2 : 1, hasFailover),
      ...(mistake === 'taken-port' && { rival }),
    },
    volumes: { data: {} },
    secrets: { token: { file: secretFile } },
  }
}

function webService(release: Release): object {
  const rollout = { order: 'start-first', monitor: '2s', parallelism: 2 }
  return {
    image: imageOf(release.version),
    init: true,
    command: ['sh', '-c', SERVER],
    environment: { VERSION: release.version },
    secrets: ['token'],
    ports: [`${WEB_PORT}:80`],
    healthcheck: {
      test: ['CMD', 'wget', '-qO', '/dev/null', '127.0.0.1'],
      interval: '3s',
      timeout: '20s',
      retries: 2,
      start_period: '4s',
      start_interval: '500ms',
    },
    deploy: {
      replicas: release.replicas,
      labels: labelsOf(release),
      restart_policy: { delay: '3s' },
      update_config: { ...rollout, failure_action: release.onFailure },
      rollback_config: rollout,
    },
  }
}

function databaseService(release: Release, replicas: number, hasFailover: boolean): object {
  return {
    image: 'postgres',
    volumes: ['data:/data'],
    ports: [`${DATABASE_PORT}:5432`],
    deploy: {
      replicas,
      restart_policy: { delay: '2s' },
      update_config: { monitor: '1s', failure_action: 'continue' },
      labels: {
        ...labelsOf(release),
        'shoal.volume.single-writer': 'true',
        'shoal.volume.copies': '1',
        'shoal.volume.every': '15s',
        ...(hasFailover && { 'shoal.volume.failover': '20s' }),
      },
    },
  }
}
