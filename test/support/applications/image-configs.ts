/** The names and settings of the official images. Tags are those of deploy/examples; the programs are Debian 12's. */
export interface ImageConfig {
  /** Besides `latest`. */
  readonly tag: string
  readonly entrypoint?: string
  readonly command: readonly string[]
  readonly environment: Readonly<Record<string, string>>
  readonly volume?: string
  readonly ports?: readonly number[]
  readonly stopSignal?: string
  readonly workingDir?: string
}

export const PATH = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin'
const entrypoint = 'docker-entrypoint.sh'
const LANG = 'C.UTF-8'

export const IMAGE_CONFIGS = {
  postgres: {
    tag: '15',
    entrypoint,
    command: ['postgres'],
    environment: {
      PATH: `${PATH}:/usr/lib/postgresql/15/bin`,
      LANG,
      PG_MAJOR: '15',
      PG_VERSION: '15',
      PGDATA: '/var/lib/postgresql/data',
    },
    volume: '/var/lib/postgresql/data',
    ports: [5432],
    stopSignal: 'SIGINT',
  },
  mariadb: {
    tag: '10.11',
    entrypoint,
    command: ['mariadbd'],
    environment: { LANG, MARIADB_VERSION: '1:10.11' },
    volume: '/var/lib/mysql',
    ports: [3306],
  },
  redis: {
    tag: '7',
    entrypoint,
    command: ['redis-server'],
    environment: { REDIS_VERSION: '7.0' },
    volume: '/data',
    ports: [6379],
    workingDir: '/data',
  },
  rabbitmq: {
    tag: '4',
    entrypoint,
    command: ['rabbitmq-server'],
    environment: {
      PATH: `/opt/rabbitmq/sbin:${PATH}`,
      LANG,
      HOME: '/var/lib/rabbitmq',
      RABBITMQ_DATA_DIR: '/var/lib/rabbitmq',
      RABBITMQ_HOME: '/opt/rabbitmq',
      RABBITMQ_VERSION: '3.10',
    },
    volume: '/var/lib/rabbitmq',
    ports: [4369, 5671, 5672, 15691, 15692, 25672],
  },
  wordpress: {
    tag: 'fpm',
    entrypoint,
    command: ['php-fpm'],
    environment: { PHP_INI_DIR: '/usr/local/etc/php', PHP_VERSION: '8.2' },
    volume: '/var/www/html',
    ports: [9000],
    stopSignal: 'SIGQUIT',
    workingDir: '/var/www/html',
  },
  nginx: {
    tag: 'stable',
    entrypoint: `/${entrypoint}`,
    command: ['nginx', '-g', 'daemon off;'],
    environment: { NGINX_VERSION: '1.22' },
    ports: [80],
    stopSignal: 'SIGQUIT',
  },
  node: { tag: '22-slim', entrypoint, command: ['node'], environment: { NODE_VERSION: '18' } },
  python: { tag: '3.11-slim', command: ['python3'], environment: { LANG, PYTHON_VERSION: '3.11' } },
} as const satisfies Record<string, ImageConfig>

export type ImageName = keyof typeof IMAGE_CONFIGS

export function isImageName(name: string): name is ImageName {
  return Object.hasOwn(IMAGE_CONFIGS, name)
}
