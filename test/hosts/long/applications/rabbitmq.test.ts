/** RabbitMQ without a fixed host name, from deploy/examples, on a cluster. */
import { RABBITMQ } from '../../../support/applications/examples.ts'
import { journey } from './journey.ts'

journey(RABBITMQ, 'shoal')
