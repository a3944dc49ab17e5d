"""The NetworkPolicies allow only the necessary traffic."""

import pytest

from photo_pipeline.roles import ROLES
from support.deployment.manifests import (
    COMPONENT,
    ENCRYPTED,
    IN_S3,
    NAME,
    ON_PGVECTOR,
    OVERLAYS,
    PIPELINE_POD,
    PRODUCTION,
    SINGLE_NODE,
    SITE,
    SMALL_SITE,
    backup_job,
    commands,
    of_kind,
    roles,
    workloads,
)
from support.deployment.network_policies import Peer, address, allowed

DNS = (
    *(Peer({"k8s-app": app}, "kube-system") for app in ("kube-dns", "coredns", "node-local-dns")),
    # On the node: NodeLocal DNSCache of Kubernetes and Kubespray, Cloud DNS (GKE), LocalDNS (AKS).
    *map(address, ("169.254.20.10", "169.254.25.10", "169.254.169.254", "169.254.10.11")),
    # On the node, at the address of the DNS Service: kubeadm, k3s, EKS, GKE, and with IPv6.
    *map(address, ("10.96.0.10", "10.43.0.10", "172.20.0.10", "34.118.224.10", "fd00::a")),
)
PROMETHEUS = Peer({NAME: "prometheus"}, "monitoring")
PROXY = Peer({NAME: "traefik"}, "traefik")
KEDA = Peer({"app": "keda-operator"}, "keda")
STRANGER = Peer({NAME: "stranger"}, "default")
NEIGHBOUR = Peer({NAME: "stranger"})
RABBITMQ = Peer({NAME: "rabbitmq"}, ports={"amqp": 5672})
AMQPS = 5671
MONGODB = Peer({NAME: "mongodb"}, ports={"mongodb": 27017})
API_SERVER = address("10.96.0.1")
WEB = ("93.184.215.14", "2606:2800:21f:cb07:6820:80da:af6b:8b2c")
INSIDE = (
    *("10.1.2.3", "172.20.0.1", "192.168.1.1", "127.0.0.1", "100.64.0.1", "169.254.169.254"),
    *("fd00::1", "fe80::1", "::1", "::ffff:10.0.0.1", "2002:a00:1::1", "64:ff9b::a00:1"),
)


def _role(name: str) -> Peer:
    return Peer({**PIPELINE_POD, COMPONENT: name}, ports={"http": 8000, "health": 9000})


def _allowed(overlay: str, source: Peer, target: Peer, port: int, protocol: str = "TCP") -> bool:
    return allowed(of_kind(overlay, "NetworkPolicy"), source, target, port, protocol)


@pytest.mark.parametrize("overlay", OVERLAYS)
def test_pods_match_the_manifests(overlay: str) -> None:
    for name, workload in roles(overlay).items():
        peer = _role(name)
        assert peer.labels.items() <= workload.labels.items()
        ports = {p["name"]: p["containerPort"] for p in workload.main["ports"]}
        assert ports.items() <= peer.ports.items()
    if overlay == SINGLE_NODE:
        servers = [w for w in workloads(overlay) if w.name in ("rabbitmq", "mongodb")]
        for workload, peer in zip(servers, (MONGODB, RABBITMQ), strict=True):
            assert peer.labels.items() <= workload.labels.items()
            assert peer.ports == {p["name"]: p["containerPort"] for p in workload.main["ports"]}
    else:
        (mongodb,) = of_kind(overlay, "MongoDBCommunity")
        labels = mongodb["spec"]["statefulSet"]["spec"]["template"]["metadata"]["labels"]
        assert MONGODB.labels.items() <= labels.items()
        (rabbitmq,) = of_kind(overlay, "RabbitmqCluster")
        # The operator labels its pods with the name of the cluster.
        assert rabbitmq["metadata"]["name"] == RABBITMQ.labels[NAME]


@pytest.mark.parametrize("role", ROLES)
@pytest.mark.parametrize("overlay", OVERLAYS)
def test_every_role_reaches_its_servers_and_is_scraped(overlay: str, role: str) -> None:
    me = _role(role)
    assert _allowed(overlay, me, RABBITMQ, 5672)
    assert _allowed(overlay, me, MONGODB, 27017)
    for server in DNS:
        assert _allowed(overlay, me, server, 53, "UDP"), server
        assert _allowed(overlay, me, server, 53), server
    assert _allowed(overlay, PROMETHEUS, me, 9000)


@pytest.mark.parametrize("role", ROLES)
@pytest.mark.parametrize("overlay", OVERLAYS)
def test_a_role_reaches_nothing_else(overlay: str, role: str) -> None:
    me = _role(role)
    for other in (*(_role(name) for name in ROLES), STRANGER, NEIGHBOUR):
        assert not _allowed(overlay, me, other, 8000)
        assert not _allowed(overlay, me, other, 9000)
    for port in (15672, 15692, 25672, 4369):
        assert not _allowed(overlay, me, RABBITMQ, port)
    assert not _allowed(overlay, me, API_SERVER, 443)
    for ip in INSIDE:
        assert not _allowed(overlay, me, address(ip), 443), ip
        assert not _allowed(overlay, me, address(ip), 80), ip
    for ip in WEB:
        assert not _allowed(overlay, me, address(ip), 53), ip


@pytest.mark.parametrize("overlay", OVERLAYS)
def test_only_webhooks_go_to_the_internet(overlay: str) -> None:
    for role in ROLES:
        for ip in WEB:
            assert _allowed(overlay, _role(role), address(ip), 443) is (role == "notify")
            assert _allowed(overlay, _role(role), address(ip), 80) is (role == "notify")
            assert not _allowed(overlay, _role(role), address(ip), 22)


@pytest.mark.parametrize("overlay", OVERLAYS)
def test_only_the_proxy_reaches_the_api_and_stages_are_unreachable(overlay: str) -> None:
    assert _allowed(overlay, PROXY, _role("api"), 8000)
    assert not _allowed(overlay, PROXY, _role("api"), 9000)
    for role in ROLES:
        for source in (STRANGER, NEIGHBOUR):
            assert not _allowed(overlay, source, _role(role), 8000)
            assert not _allowed(overlay, source, _role(role), 9000)
        if role != "api":
            assert not _allowed(overlay, PROXY, _role(role), 8000)


@pytest.mark.parametrize("overlay", OVERLAYS)
def test_commands_reach_the_api_and_the_servers(overlay: str) -> None:
    job = Peer(commands(overlay).labels)
    assert _allowed(overlay, job, _role("api"), 8000)
    assert _allowed(overlay, job, RABBITMQ, 5672)
    assert _allowed(overlay, job, MONGODB, 27017)
    assert not _allowed(overlay, job, _role("api"), 9000)
    assert not _allowed(overlay, job, address(WEB[0]), 443)


@pytest.mark.parametrize("overlay", OVERLAYS)
def test_only_required_clients_reach_the_servers(overlay: str) -> None:
    for source in (STRANGER, NEIGHBOUR, PROXY, PROMETHEUS):
        assert not _allowed(overlay, source, RABBITMQ, 5672)
        assert not _allowed(overlay, source, MONGODB, 27017)
    assert not _allowed(overlay, RABBITMQ, MONGODB, 27017)
    assert _allowed(overlay, MONGODB, MONGODB, 27017)
    assert _allowed(overlay, KEDA, RABBITMQ, 5672) is (overlay == PRODUCTION)


@pytest.mark.parametrize("role", ROLES)
def test_tls_has_a_port_of_its_own(role: str) -> None:
    for source in (_role(role), KEDA):
        assert _allowed(ENCRYPTED, source, RABBITMQ, AMQPS)
    assert not _allowed(ENCRYPTED, NEIGHBOUR, RABBITMQ, AMQPS)


def test_the_clusters_servers_reach_one_another_and_kubernetes() -> None:
    for port in (4369, 25672, 35672, 35682):
        assert _allowed(PRODUCTION, RABBITMQ, RABBITMQ, port)
    assert _allowed(PRODUCTION, PROMETHEUS, RABBITMQ, 15692)
    assert _allowed(PRODUCTION, MONGODB, API_SERVER, 443)
    assert not _allowed(PRODUCTION, RABBITMQ, API_SERVER, 443)
    for server in (RABBITMQ, MONGODB):
        assert not _allowed(SINGLE_NODE, server, API_SERVER, 443)


@pytest.mark.parametrize("port", [15672, 15671])
def test_only_the_operator_reaches_rabbitmqs_management(port: int) -> None:
    operator = Peer({COMPONENT: "rabbitmq-operator"}, "rabbitmq-system")
    assert _allowed(PRODUCTION, operator, RABBITMQ, port)
    assert not _allowed(PRODUCTION, operator, RABBITMQ, 5672)
    for other in (STRANGER, NEIGHBOUR, KEDA, PROMETHEUS):
        assert not _allowed(PRODUCTION, other, RABBITMQ, port)


def test_with_s3_every_role_reaches_it_and_no_other_port() -> None:
    for role in ROLES:
        for ip in WEB:
            assert _allowed(IN_S3, _role(role), address(ip), 443)
            assert _allowed(IN_S3, _role(role), address(ip), 80) is (role == "notify")
        for ip in INSIDE:
            assert not _allowed(IN_S3, _role(role), address(ip), 443), ip
            assert not _allowed(IN_S3, _role(role), address(ip), 80), ip


def test_with_s3_every_role_reaches_the_agent_with_its_credentials() -> None:
    for role in ROLES:
        for ip in ("169.254.170.23", "fd00:ec2::23"):  # of EKS Pod Identity
            assert _allowed(IN_S3, _role(role), address(ip), 80)
            assert not _allowed(IN_S3, _role(role), address(ip), 443)


@pytest.mark.parametrize("folder", [SMALL_SITE, SITE])
def test_backup_reaches_the_servers_and_public_https(folder: str) -> None:
    job = Peer(backup_job(folder).labels)
    assert _allowed(folder, job, MONGODB, 27017)
    assert _allowed(folder, job, DNS[0], 53, "UDP")
    for ip in WEB:
        assert _allowed(folder, job, address(ip), 443)
        assert not _allowed(folder, _role("resize"), address(ip), 443)
    for target in (*map(address, INSIDE), API_SERVER):
        assert not _allowed(folder, job, target, 443), target


def test_only_search_and_commands_reach_pgvector() -> None:
    (server,) = (Peer(w.labels) for w in workloads(ON_PGVECTOR) if w.name == "pgvector")
    assert _allowed(ON_PGVECTOR, Peer(commands(ON_PGVECTOR).labels), server, 5432)
    for role in ROLES:
        assert _allowed(ON_PGVECTOR, _role(role), server, 5432) is (role == "search")
    for other in (STRANGER, NEIGHBOUR, PROMETHEUS, MONGODB, address(WEB[0])):
        assert not _allowed(ON_PGVECTOR, other, server, 5432)
        assert not _allowed(ON_PGVECTOR, _role("search"), other, 5432)
    assert not _allowed(ON_PGVECTOR, server, MONGODB, 27017)


@pytest.mark.parametrize("overlay", OVERLAYS)
def test_the_usual_ingress_controllers_reach_the_api(overlay: str) -> None:
    for namespace in ("traefik", "haproxy-controller", "projectcontour", "envoy-gateway-system"):
        assert _allowed(overlay, Peer({}, namespace), _role("api"), 8000)


def test_single_node_also_admits_the_k3s_proxy() -> None:
    traefik = Peer({NAME: "traefik"}, "kube-system")
    assert _allowed(SINGLE_NODE, traefik, _role("api"), 8000)
    assert not _allowed(PRODUCTION, traefik, _role("api"), 8000)
