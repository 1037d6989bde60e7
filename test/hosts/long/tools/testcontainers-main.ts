/** Builds the working folder with Testcontainers and BuildKit, and prints the file /note of a container of it. */
import { GenericContainer } from 'testcontainers'

const image = await GenericContainer.fromDockerfile('.').withBuildkit().withBuildArgs({ WORD: 'tern' }).build()
const container = await image.withCommand(['sleep', '600']).start()
process.stdout.write((await container.exec(['cat', '/note'])).output)
await container.stop()
