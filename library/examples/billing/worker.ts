/** Runs the sagas of the three members. It stores nothing, so you can start and stop any number of workers. */
import { connect } from 'synod'
import { actors, runs } from './actors.ts'

const urls = ['http://127.0.0.1:3001', 'http://127.0.0.1:3002', 'http://127.0.0.1:3003']
const app = await connect({ urls, token: process.env.SYNOD_TOKEN, actors, runs })
process.once('SIGTERM', () => app.close())
console.log('the worker is connected')
