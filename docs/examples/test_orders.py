# The client survives the leader's death, because it uses the standalone ports of all nodes as Sentinels.
# Run it with: raftkv exec --fail-unused-faults -- python3 -m unittest test_orders.py
import json, os, unittest, redis
from redis.backoff import ConstantBackoff
from redis.retry import Retry

class Orders(unittest.TestCase):
    def test_orders_survive_the_leader(self):
        nodes = [n["standalone"].split(":") for n in json.loads(os.environ["RAFTKV_CLUSTER"])["nodes"]]
        r = redis.Sentinel(nodes).master_for("mymaster", retry=Retry(ConstantBackoff(0.1), 300), retry_on_error=[redis.ConnectionError])
        self.addCleanup(r.execute_command, "RAFTKV.FAULT", "HEAL")
        r.sadd("orders", 1)
        r.execute_command("RAFTKV.FAULT", "kill", "leader")
        r.sadd("orders", 2)
        self.assertEqual(r.scard("orders"), 2)
