// The exports that a test needs from the sources of a release.
export { connect } from "rejoin";
export { Shop } from "./shop.js";
