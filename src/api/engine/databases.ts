/**
 * Recognises database servers and their files. Two servers on the same files corrupt them, because their locks are
 * missing or rely on process ids, which differ between containers.
 */

/** Set to `false` on a container to allow several servers on the same files. */
export const SINGLE_WRITER_LABEL = 'shoal.volume.single-writer'

interface Product {
  readonly name: string
  /** The last part of its images' repositories. */
  readonly image: RegExp
  /** A variable that its official image sets, and that images built from it inherit. */
  readonly imageVariable?: RegExp
  /** The file name of its server program. */
  readonly server: RegExp
  /** The default data folders of its usual images. */
  readonly folders: readonly string[]
  /** Mount targets that identify this product, because other programs do not use them. */
  readonly ownTarget?: RegExp
  /** Captures the data folder from an option or a variable. */
  readonly folderSetting?: RegExp
  /** Each host name has a subfolder of its own. */
  readonly isPerHostname?: true
}

const PRODUCTS: readonly Product[] = [
  {
    name: 'PostgreSQL',
    image: /^(postgres(ql)?|postgis|pgvector|timescaledb(-ha)?)$/,
    imageVariable: /^PG_MAJOR=/,
    server: /^(postgres|postmaster)$/,
    folders: ['/var/lib/postgresql/data', '/bitnami/postgresql/data', '/home/postgres/pgdata/data'],
    ownTarget: /^\/(var\/lib|bitnami)\/(postgresql|pgsql)(\/\d+)?(\/(data|docker|main))?$/,
    // -D may name the folder of the configuration instead.
    folderSetting: / (?:-D ?|PGDATA=)(?!\/etc\/)(\/\S+)/,
  },
  {
    name: 'MySQL or MariaDB',
    image: /^(mysql|mariadb|percona)(-server)?$/,
    imageVariable: /^(MYSQL|MARIADB)_VERSION=/,
    server: /^(mysqld|mariadbd)([-_]safe)?$/,
    folders: ['/var/lib/mysql', '/bitnami/mysql/data', '/bitnami/mariadb/data', '/config/databases'],
    ownTarget: /^\/(var\/lib|bitnami)\/(mysql|mariadb)$/,
    folderSetting: / --datadir[= ](\/\S+)/,
  },
  {
    name: 'MongoDB',
    image: /^mongo(db(-community-server)?)?$/,
    imageVariable: /^MONGO_VERSION=/,
    server: /^mongod$/,
    folders: ['/data/db', '/bitnami/mongodb'],
    ownTarget: /^\/(var\/lib|bitnami)\/mongo(db)?$/,
    folderSetting: / --dbpath[= ](\/\S+)/,
  },
  {
    name: 'Redis',
    image: /^(redis(-stack(-server)?)?|valkey|keydb)$/,
    imageVariable: /^(REDIS|VALKEY)_VERSION=/,
    server: /^(redis|valkey|keydb)-server$/,
    folders: ['/data', '/bitnami/redis/data', '/bitnami/valkey/data'],
    ownTarget: /^\/(var\/lib|bitnami)\/(redis|valkey)(\/data)?$/,
    folderSetting: / --dir (\/\S+)/,
  },
  {
    name: 'RabbitMQ',
    image: /^rabbitmq$/,
    imageVariable: /^RABBITMQ_DATA_DIR=/,
    server: /^rabbitmq-server$/,
    folders: ['/var/lib/rabbitmq/mnesia', '/bitnami/rabbitmq/mnesia'],
    ownTarget: /^\/(var\/lib|bitnami)\/rabbitmq(\/mnesia)?$/,
    folderSetting: / RABBITMQ_MNESIA_(?:BASE|DIR)=(\/\S+)/,
    isPerHostname: true,
  },
  {
    name: 'Mosquitto',
    image: /^(eclipse-)?mosquitto$/,
    server: /^mosquitto$/,
    folders: ['/mosquitto/data'],
    ownTarget: /^\/(var\/lib\/mosquitto|mosquitto\/data)$/,
  },
]

/** Programs and keywords that run the rest of their command line. */
const WRAPPER = /^(?:exec|env|then|tini|dumb-init|(?:ba|da|a)?sh)$|entrypoint/
/** A start script in a folder named after its product, as in Bitnami's images and those built from them. */
const START_SCRIPT = /\/scripts\/([\w-]+)\/run\.sh(?= |$)/
/** With these options, a server's program opens no data. */
const WITHOUT_DATA = / (--version|-V|--help|--sentinel)( |$)/

/** Variables that the usual images read only while they create their data. */
const FIRST_START_VARIABLE = new RegExp(
  '^(POSTGRES(QL)?_(USER(NAME)?|PASSWORD|DB|DATABASE|INITDB_\\w+|HOST_AUTH_METHOD)|' +
    '(MYSQL|MARIADB)_((ROOT_)?PASSWORD(_HASH)?|ROOT_HOST|USER|DATABASE)|' +
    'MONGO_INITDB_\\w+|RABBITMQ_DEFAULT_(USER|PASS|VHOST))(_FILE)?$',
)

export interface WritableMount {
  /** Identifies the volume or host path. */
  readonly source: string
  readonly target: string
  readonly subpath: string
}

export interface Command {
  readonly entrypoint: readonly string[]
  readonly args: readonly string[]
}

/** A container, or a service's template for one, which lacks the image's own command and variables. */
export interface Workload<M extends WritableMount> extends Command {
  readonly image: string
  /** For a container: the parts of its command that are not the image's own. */
  readonly overrides?: Command | undefined
  readonly env: readonly string[]
  readonly hostname: string
  readonly mounts: readonly M[]
  /** For a template: the product name, such as "PostgreSQL", that a node has recognised in one of its containers. */
  readonly reported?: string | undefined
}

export interface Database<M extends WritableMount = WritableMount> {
  readonly name: string
  /** The mount that holds its data. */
  readonly mount: M
  /** Identifies the data's location: equal for two workloads on one host if they use the same files. */
  readonly files: string
  /** False: the workload mounts the files, but runs an unknown command, which may be a client or a backup. */
  readonly isServer: boolean
}

/** The database whose files a workload can write, judged by its command, else its image, else its mount targets. */
export function databaseOf<M extends WritableMount>(workload: Workload<M>): Database<M> | undefined {
  const { image, entrypoint, args, env, mounts, reported } = workload
  if (mounts.length === 0) return undefined
  const command = ['', ...entrypoint, ...args].join(' ').replace(/["']/g, '')
  // Options alone, such as `-U postgres`, go to the image's entrypoint and name no program.
  const programs = entrypoint.length === 0 && args[0]?.startsWith('-') ? [] : programsIn(command)
  const byCommand =
    PRODUCTS.find(({ name, server }) => name === reported || programs.some(each => server.test(each))) ??
    productOfImage(START_SCRIPT.exec(command)?.[1] ?? '')
  const byImage = productOfImage(image)
  // Trust `imageVariable` only with the official entrypoint. A template has only the user's variables, and a shared
  // env_file may give REDIS_VERSION to every service.
  const byBaseImage = hasOfficialEntrypoint(workload)
    ? PRODUCTS.find(each => env.some(entry => each.imageVariable?.test(entry)))
    : undefined
  const product =
    byCommand ?? byImage ?? byBaseImage ?? PRODUCTS.find(each => distinctiveTargetsOf(each, mounts).length > 0)
  const data = product && locateData(product, workload, command)
  if (product === undefined || data === undefined) return undefined
  // A product's image starts its server, by whatever script. An image built from it may have another purpose.
  const isDefault =
    byImage === undefined
      ? byBaseImage !== undefined && runsDefaultCommand(workload)
      : runsDefaultCommand(workload.overrides ?? workload)
  const runsImageServer = isDefault && !WITHOUT_DATA.test(command)
  return { name: product.name, ...data, isServer: byCommand !== undefined || runsImageServer }
}

function hasOfficialEntrypoint({ entrypoint }: Command): boolean {
  return /docker-entrypoint\.sh$/.test(entrypoint.at(-1) ?? '')
}

/** The official entrypoints pass a command that begins with an option or a configuration file to the server. */
function runsDefaultCommand(command: Command): boolean {
  return (
    (command.entrypoint.length === 0 || hasOfficialEntrypoint(command)) && /^-|\.conf$/.test(command.args[0] ?? '-')
  )
}

/** If the program is a database server, the database's name, such as "PostgreSQL". */
export function databaseOfProgram(path: string): string | undefined {
  return PRODUCTS.find(({ server }) => server.test(path.slice(path.lastIndexOf('/') + 1)))?.name
}

/** Whether the command line of a process is that of this database's server, which may itself be a shell script. */
export function isServerProcess(commandLine: string, database: string): boolean {
  return programsIn(commandLine).some(program => databaseOfProgram(program) === database)
}

export function isDatabaseImage(image: string): boolean {
  return productOfImage(image) !== undefined
}

export function isFirstStartVariable(name: string): boolean {
  return FIRST_START_VARIABLE.test(name)
}

function productOfImage(image: string): Product | undefined {
  const repository = image.replace(/@.*/, '').split('/').at(-1)?.split(':')[0] ?? ''
  return PRODUCTS.find(each => each.image.test(repository))
}

/** The file names of the programs that a command line or shell script starts. */
function programsIn(command: string): readonly string[] {
  return command
    .split(/[;&|\n]/)
    .map(part => part.trim().replace(/\s+/g, ' '))
    .filter(part => !WITHOUT_DATA.test(part))
    .flatMap(part => {
      const words = part.replace(/\b(?:gosu|su-exec) \S+/, 'exec').split(' ')
      const names = words.filter(word => !/^(?:-|\w+=)/.test(word)).map(word => word.slice(word.lastIndexOf('/') + 1))
      return names.find(name => !WRAPPER.test(name)) ?? []
    })
}

function locateData<M extends WritableMount>(
  product: Product,
  { mounts, env, hostname }: Workload<M>,
  command: string,
): Pick<Database<M>, 'mount' | 'files'> | undefined {
  const chosen = product.folderSetting?.exec([command, ...env].join(' ').replaceAll('{{ ', '{{'))?.[1]
  const innermostFirst = mounts.toSorted((a, b) => b.target.length - a.target.length)
  const folders =
    chosen === undefined ? [...product.folders, ...distinctiveTargetsOf(product, mounts)] : [cleanPath(chosen)]
  for (const folder of folders) {
    const mount = innermostFirst.find(({ target }) => `${folder}/`.startsWith(`${cleanPath(target)}/`))
    if (mount === undefined) continue
    const inner = folder.slice(cleanPath(mount.target).length)
    return {
      mount,
      files: cleanPath([mount.source, mount.subpath, inner, product.isPerHostname && hostname].join('/')),
    }
  }
  return undefined
}

function distinctiveTargetsOf({ ownTarget }: Product, mounts: readonly WritableMount[]): readonly string[] {
  return mounts.map(({ target }) => cleanPath(target)).filter(target => ownTarget?.test(target))
}

function cleanPath(path: string): string {
  return path.replace(/\/+/g, '/').replace(/\/$/, '')
}
